// `npm install git+file://…`, globally and into a project, outside the checkout: the two installations then share a
// file.
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import { sha1Of } from '../../harness/files.ts';
import { checkClientExamples } from '../../harness/manual-examples.ts';
import { type Bins, PROJECT } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('install from git');
const NOT_COMMITTED = ['.git', '.tsbuild', 'coverage', 'dist', 'node_modules', 'test'].map((name) =>
  join(PROJECT, name),
);

/** A repository with the sources as they are now. @returns its URL. */
function commitSources(folder: string): string {
  cpSync(PROJECT, folder, { recursive: true, filter: (path) => !NOT_COMMITTED.includes(path) });
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.org', '-c', 'commit.gpgsign=false'];
  for (const words of [['init'], ['add', '.'], ['commit', '-m', 'all']]) {
    execFileSync('git', [...author, ...words], { cwd: folder, stdio: 'pipe' });
  }
  return `git+${pathToFileURL(folder)}`;
}

/** As from a terminal: without the settings and the build tools that `npm test` passes on. */
function npmInstall(cwd: string, ...words: string[]): Promise<unknown> {
  const folders = process.env.PATH!.split(':').filter((folder) => basename(folder) !== '.bin');
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^npm_(config_(local_)?prefix|config_global_prefix|package|lifecycle|command)/.test(name),
  );
  const env = { ...Object.fromEntries(inherited), PATH: [dirname(process.execPath), ...folders].join(':') };
  return promisify(execFile)('npm', ['install', '--prefer-offline', '--no-audit', ...words], { cwd, env });
}

function binsIn(folder: string): Bins {
  const [mt, peerd, trackerd] = ['mt', 'mt-peerd', 'mt-trackerd'].map((name) => realpathSync(join(folder, name)));
  return { mt: mt!, peerd: peerd!, trackerd: trackerd! };
}

testOrSkip(
  test,
  'a global and a local installation from a git URL share a file, and the local one has the client',
  spawnSync('git', ['--version']).status === 0 ? null : 'git is needed',
  inWorld(async (world) => {
    const url = commitSources(join(world.dir, 'repository'));
    const prefix = join(world.dir, 'prefix');
    const project = join(world.dir, 'project');
    mkdirSync(project);
    writeFileSync(join(project, 'package.json'), '{}');
    await Promise.all([npmInstall(world.dir, '-g', '--prefix', prefix, url), npmInstall(project, url)]);
    safety.ok(existsSync(join(prefix, 'share/man/man1/mt.1')));
    safety.not.ok(existsSync(join(prefix, 'lib/node_modules/mini-torrent/node_modules/esbuild')));

    world.bins = binsIn(join(prefix, 'bin'));
    await world.startTracker(1);
    const { ann } = await world.people('ann');
    world.bins = binsIn(join(project, 'node_modules/.bin'));
    const { bob } = await world.people('bob');
    await world.group('lab', ann, bob);
    const { path, sha1 } = ann.file('report', 3_000_000);
    await ann.ok('upload_file', path, 'lab');
    await bob.ok('download_file', 'lab', 'report', '.');
    safety.is(sha1Of(bob.path('report')), sha1);

    await checkClientExamples(world, project, ann);
  }, 1),
);

test.run();
