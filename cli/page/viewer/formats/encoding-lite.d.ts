// The part of @exodus/bytes that the page uses. Its published types would bring Node's globals into the page.
export function getBOMEncoding(bytes: Uint8Array): string | null;
export function normalizeEncoding(label: string): string | null;
