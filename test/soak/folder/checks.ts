// The checks at the end of the folder soak. Every write appends a unique mark to a file, so a lost write is a mark that
// no file has.
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ARCHIVE } from '../../harness/folders.ts';

const MARK = /<<soak [\w-]+>>/g;

export function markOf(id: string): string {
  return `<<soak ${id}>>`;
}

/**
 * The marks of all visible files, and the hash of each file's content without its marks, each with a path that has it.
 */
export function marksBelow(root: string, found = new Map<string, string>()): Map<string, string> {
  for (const entry of readdirSync(root, { withFileTypes: true })) {
    const path = join(root, entry.name);
    if (entry.isDirectory() && entry.name !== ARCHIVE) marksBelow(path, found);
    if (!entry.isFile()) continue;
    const text = readFileSync(path, 'latin1');
    for (const [mark] of text.matchAll(MARK)) found.set(mark, path);
    found.set(hash('sha1', text.replaceAll(MARK, '')), path);
  }
  return found;
}

/** The places in `roots`, archives included, that have one of these marks. */
export function leaks(secrets: ReadonlyMap<string, string>, roots: readonly string[]): string[] {
  const all = roots.flatMap((root) => [root, join(root, ARCHIVE)]).filter(existsSync);
  return all.flatMap((root) =>
    [...marksBelow(root)].flatMap(([mark, path]) =>
      secrets.has(mark) ? `leaked: ${secrets.get(mark)} is ${path}` : [],
    ),
  );
}

/** The lines of `diff -r` that are not about an ignored path. */
export function differences(left: string, right: string, ignored: readonly string[]): string[] {
  const args = ['-r', '--brief', '--no-dereference', `--exclude=${ARCHIVE}`, left, right];
  const diff = spawnSync('diff', args, { encoding: 'utf8', env: { ...process.env, LC_ALL: 'C' }, maxBuffer: 2 ** 28 });
  if (diff.status !== 0 && diff.status !== 1) throw new Error(`diff failed: ${diff.error ?? diff.stderr}`);
  const excused = new Set(ignored.flatMap((path) => [join(left, path), join(right, path)]));
  return diff.stdout.split('\n').filter((line) => {
    const unquoted = line.replaceAll("'", '');
    const only = /^Only in (.*?): (.*)$/.exec(unquoted);
    const path = only ? join(only[1]!, only[2]!) : /^(?:Files|Symbolic links) (.*) and /.exec(unquoted)?.[1];
    return line !== '' && !excused.has(path ?? '');
  });
}
