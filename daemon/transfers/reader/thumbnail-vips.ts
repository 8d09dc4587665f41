// Loads wasm-vips with a limit on its memory. The library is LGPL, so its two files stay apart from our bundles: they
// come from the directory that MT_VIPS_DIR names, else from the single executable's assets or from node_modules.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { compileFunction } from 'node:vm';
import threads from 'node:worker_threads';
import type Vips from 'wasm-vips';
import { IS_SINGLE_EXECUTABLE, readOwnFile } from '../../../codec/system/base/own-files.ts';

const PAGE_SIZE = 64 * 1024;

/** Node's type definitions lack WebAssembly. */
declare const WebAssembly: {
  readonly Memory: new (pages: object) => object;
  readonly Module: new (code: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => object;
};

/** Loads the WebAssembly build of the libvips image library, with a cap on its memory. */
export function loadVips(memoryBytesMax: number): Promise<typeof Vips> {
  const script = readVipsFile('vips-node.js').toString();
  const compiled = new WebAssembly.Module(readVipsFile('vips.wasm'));

  /** Caps the memory. The script requests 2 GiB, and has no option to change that. */
  class Memory extends WebAssembly.Memory {
    constructor(pages: object) {
      super({ ...pages, maximum: memoryBytesMax / PAGE_SIZE });
    }
  }
  /** The script starts its threads from its own path, and in the single executable it has none. */
  class Worker extends threads.Worker {
    constructor(_path: string, options: threads.WorkerOptions) {
      super(script, { ...options, eval: true });
    }
  }
  const module = { exports: {} };
  const scope = {
    module,
    exports: module.exports,
    __filename: 'vips-node.js',
    __dirname: '.',
    require: (name: string) =>
      name.endsWith('worker_threads') ? { ...threads, Worker } : process.getBuiltinModule(name),
    WebAssembly: Object.create(WebAssembly, { Memory: { value: Memory } }),
  };
  compileFunction(script, Object.keys(scope), { filename: 'vips-node.js' })(...Object.values(scope));
  return (module.exports as (options: object) => Promise<typeof Vips>)({
    dynamicLibraries: [],
    instantiateWasm: (imports: object, onInstance: (instance: object, module: object) => void) =>
      onInstance(new WebAssembly.Instance(compiled, imports), compiled),
    // By default libvips unpacks some large pictures into temporary files, which no purge would reach.
    preRun: ({ ENV }: { ENV: Record<string, string> }) => Object.assign(ENV, { VIPS_DISC_THRESHOLD: '2047m' }),
  });
}

function readVipsFile(name: string): Buffer {
  const replacement = process.env.MT_VIPS_DIR;
  if (replacement) return readFileSync(join(replacement, name));
  const installed = IS_SINGLE_EXECUTABLE ? '' : dirname(createRequire(import.meta.url).resolve('wasm-vips'));
  return readOwnFile(`vips/${name}`, join(installed, name));
}
