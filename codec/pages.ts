// Follows a listing that comes in pages, each of which names where the next one begins.

/** @param read is called with null for the first page. */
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
