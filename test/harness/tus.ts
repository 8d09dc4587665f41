// A tus client that sends single requests.
import type { Visitor } from './gateway.ts';

export function tus(visitor: Visitor) {
  const send = (method: string, path: string, headers: object = {}, body: string | Buffer = '') =>
    visitor.send(path, {
      method,
      body,
      headers: { 'tus-resumable': '1.0.0', 'content-type': 'application/offset+octet-stream', ...headers },
    });
  const create = (endpoint: string, size: number | string, metadata: Readonly<Record<string, string>>) => {
    const pairs = Object.entries(metadata).map(([key, value]) => `${key} ${Buffer.from(value).toString('base64')}`);
    return send('POST', endpoint, { 'upload-length': size, 'upload-metadata': pairs.join() });
  };
  const patch = (url: string, offset: number, body: string | Buffer) =>
    send('PATCH', url, { 'upload-offset': offset }, body);
  const head = async (url: string) => {
    const { status, headers } = await send('HEAD', url);
    return [status, headers['upload-offset']];
  };
  return { send, create, patch, head };
}
