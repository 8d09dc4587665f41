// Fetches a module of the viewer when it is first needed, together with the viewer's styles.

/** The message shown when the viewer's code or styles cannot be fetched. */
export const NOT_LOADED = 'The viewer could not be loaded. Check your connection, and reload the page.';

let styles: Promise<unknown> | undefined;

/** Resolves to `module` once the viewer's style sheet has loaded too. */
export async function withStyles<T>(module: Promise<T>): Promise<T> {
  styles ??= new Promise((onload, reject) => {
    const onerror = () => {
      styles = undefined;
      reject(new Error(NOT_LOADED));
    };
    const link = { rel: 'stylesheet', href: '/viewer.css', onload, onerror };
    document.head.append(Object.assign(document.createElement('link'), link));
  });
  return (await Promise.all([module, styles]))[0];
}
