// The part of papaparse that csv.ts uses. Its published types would bring Node's globals into the page.
declare module 'papaparse' {
  interface Result<Row> {
    readonly data: Row[];
    readonly errors: readonly { readonly code: string; readonly row?: number }[];
  }
  const Papa: { parse<Row>(text: string, options: { delimiter: string; preview?: number }): Result<Row> };
  export default Papa;
}
