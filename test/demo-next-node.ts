// npm run demo:next-node: runs the demo on the newest Node of the next LTS line, which `engines` admits too. That Node
// comes from the npm registry, into a temporary directory.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fetchNode, TARGETS } from '../cli/packaging/targets.ts';
import { SYSTEM } from '../codec/system/base/kind.ts';

const NEXT_MAJOR = 26;

const target = TARGETS.find(({ system, processor }) => system === SYSTEM && processor === process.arch);
if (!target) throw new Error(`No package of Node is known for ${process.platform}-${process.arch}`);
const directory = mkdtempSync(join(tmpdir(), 'mt-next-node-'));
try {
  const node = fetchNode({ ...target, node: target.node.replace(/@.*/, `@${NEXT_MAJOR}`) }, directory);
  console.log(`The demo on Node ${execFileSync(node, ['--version'], { encoding: 'utf8' })}`);
  process.exitCode = spawnSync(node, [join(import.meta.dirname, 'demo.ts')], { stdio: 'inherit' }).status ?? 1;
} finally {
  rmSync(directory, { recursive: true });
}
