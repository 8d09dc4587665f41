// Generates the declarations of `mini-torrent/client` (cli/client/library.ts). They import nothing, so that a program
// needs no types of our dependencies.
import { type PublicMethod, publicApi } from '../../codec/control/public-api.ts';
import { EXIT_OF } from '../../codec/errors.ts';
import type { Method } from '../../codec/wire/rpc.ts';
import { meaningOf } from './meanings.ts';
import { METHOD_SUMMARIES, ownerOf, PARTS } from './method-meanings.ts';
import { type Shape, shapeOf } from './shape.ts';

const FIXED_PART = `export type Method = keyof Methods;
export type Params<M extends Method> = Methods[M]['params'];
export type Result<M extends Method> = Methods[M]['result'];
export type EventOf<M extends Method> = Methods[M] extends { event: infer E } ? E : never;

export interface CallOptions<M extends Method> {
  /** Ends the call with INTERRUPTED. A change that the daemon has received may still take effect. */
  signal?: AbortSignal | undefined;
  /** Receives the progress of an upload or a download. */
  onEvent?: ((event: EventOf<M>) => void) | undefined;
}

export interface Client {
  /** Calls a method once, and never repeats it. Rejects with an MtError. */
  call<M extends Method>(method: M, params: Params<M>, options?: CallOptions<M>): Promise<Result<M>>;
  /**
   * Closes the connection, so that the process can exit. Pending calls fail with INTERRUPTED, and so does a follower's
   * next wait for changes. A change that was already sent fails with OUTCOME_UNKNOWN.
   */
  close(): void;
}

/** Returns a client that connects at its first call, and again after the daemon restarts. */
export declare function connect(options?: { socket?: string | undefined }): Client;

export declare class MtError extends Error {
  private constructor();
  /** A newer daemon may send further codes. */
  readonly code: ErrorCode;
  /** The number with which mt would exit. */
  readonly exit: number;
  readonly suggestion: string | undefined;
  readonly reason: { readonly cause?: string; readonly args?: Readonly<Record<string, string>> };
}`;

/** Returns the text of the package's declaration file. */
export function clientDeclarations(): string {
  const codes = Object.keys(EXIT_OF).map((code) => `\n  | '${code}'`);
  const methods = (Object.keys(publicApi) as PublicMethod[]).map(methodText);
  return `${FIXED_PART}\n\nexport type ErrorCode =${codes.join('')};\n\nexport interface Methods ${block(methods)}\n`;
}

function methodText(name: PublicMethod): string {
  const method: Method = publicApi[name];
  const parts = PARTS.flatMap((part) => {
    const schema = method[part];
    return schema ? `${part}: ${typeText(shapeOf(schema), ownerOf(name, part), [])};` : [];
  });
  return `${comment(METHOD_SUMMARIES[name])}${name}: ${block(parts)};`;
}

function typeText(shape: Shape, owner: string, path: readonly string[]): string {
  const textOf = (inner: Shape): string => typeText(inner, owner, path);
  switch (shape.kind) {
    case 'scalar':
      return shape.name;
    case 'array':
      return `Array<${textOf(shape.item)}>`;
    case 'record':
      return `Record<string, ${textOf(shape.item)}>`;
    case 'tuple':
      return `[${shape.members.map(textOf).join(', ')}]`;
    case 'union':
      return shape.members.map(textOf).join(' | ');
    case 'object': {
      const members = shape.properties.map(({ name, shape: inner, isOptional }) => {
        const type = typeText(inner, owner, [...path, name]);
        const member = isOptional ? `${name}?: ${type} | undefined;` : `${name}: ${type};`;
        return comment(meaningOf(owner, [...path, name].join('.'))) + member;
      });
      return block(members);
    }
  }
}

function block(members: readonly string[]): string {
  return members.length === 0 ? '{}' : `{\n${members.join('\n').replaceAll(/^/gm, '  ')}\n}`;
}

/** Returns a doc comment without the manual's relative links, which lead nowhere in an editor. */
function comment(markdown: string): string {
  return markdown === '' ? '' : `/** ${markdown.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1')} */\n`;
}
