// A process that runs one `mt` command after the other with the built bundle, for `MtDrivers` in mt.ts.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { DriverRequest } from './mt.ts';

const require = createRequire(import.meta.url);
const written = { stdout: '', stderr: '' };
for (const name of ['stdout', 'stderr'] as const) {
  process[name].write = (text: string | Uint8Array, ...rest: unknown[]) => {
    written[name] += Buffer.from(text).toString();
    rest.find((argument) => typeof argument === 'function')?.();
    return true;
  };
}
// The bundle runs its arguments when it is loaded.
const root = join(import.meta.dirname, '..', '..');
process.argv.splice(1, 1, join(root, 'cli', 'bin', 'mt.cjs'), '--version');
const { runWords } = require('../../codec/bin/run-cached.cjs')(join(root, 'dist', 'cli', 'main.cjs'), null);

process.on('disconnect', () => process.exit());
process.on('message', async ({ words, cwd, socket }: DriverRequest) => {
  Object.assign(written, { stdout: '', stderr: '' });
  process.env.MT_SOCKET = socket;
  process.chdir(cwd);
  const code = await runWords(words, new AbortController().signal);
  process.chdir('/'); // a test may unmount the directory
  process.send!({ code, ...written });
});
