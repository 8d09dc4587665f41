// Helpers for the paths of a folder's trees, which have `/` between their names and '' for the root.

const ASCII = /^[ -~]*$/;

export function isAscii(text: string): boolean {
  return ASCII.test(text);
}

export function join(directory: string, name: string): string {
  return directory === '' ? name : `${directory}/${name}`;
}

export function lastName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
