// Sends a file with its date, and with progress, which `fetch` does not report.

/** @returns null if the connection failed or the signal aborted. */
export function put(
  url: string,
  file: File,
  onProgress: (sentBytes: number) => void,
  signal?: AbortSignal,
): Promise<{ status: number; text: string } | null> {
  return new Promise((resolve) => {
    const request = new XMLHttpRequest();
    const abort = () => request.abort();
    request.upload.onprogress = ({ loaded }) => onProgress(loaded);
    request.onloadend = () => {
      signal?.removeEventListener('abort', abort);
      resolve(request.status === 0 ? null : { status: request.status, text: request.responseText });
    };
    signal?.addEventListener('abort', abort);
    request.open('PUT', url);
    request.setRequestHeader('x-oc-mtime', (Math.max(0, file.lastModified) / 1_000).toFixed(3));
    request.send(file);
  });
}
