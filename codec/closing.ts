// Lets `using` close what has a `close` method, as Python's contextlib.closing does.

/** Makes a resource with a `close` method disposable, so that `using` or `await using` closes it. */
export function closing<T extends { close(): Promise<unknown> } | null>(resource: T): Disposing<T, AsyncDisposable>;
export function closing<T extends { close(): unknown }>(resource: T): T & Disposable;
export function closing(resource: { close(): unknown } | null): object | null {
  const close = () => resource?.close();
  return resource && Object.assign(resource, { [Symbol.dispose]: close, [Symbol.asyncDispose]: close });
}

type Disposing<T, D> = T extends null ? null : T & D;
