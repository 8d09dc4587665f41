// Iteration over listings with cursor pagination.

/** Yields every page of a listing. @param read is called with null for the first page. */
export async function* pagesOf<P extends { readonly next: C | null }, C = string>(
  read: (from: C | null) => Promise<P>,
): AsyncGenerator<P> {
  let page = await read(null);
  yield page;
  while (page.next !== null) {
    page = await read(page.next);
    yield page;
  }
}
