// Finds and runs the system's own programs.
import { execFile } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';

const RUN_MS_MAX = 30_000;

/** @returns the first of these programs that is in the PATH, or null. */
export function findTool(...names: readonly string[]): string | null {
  const directories = (process.env.PATH ?? '').split(delimiter).filter((directory) => isAbsolute(directory));
  return names.flatMap((name) => directories.map((directory) => join(directory, name))).find(isExecutable) ?? null;
}

/** Never throws. `output` is stdout and stderr, or else why it did not run. */
export function runTool(command: string, words: readonly string[]): Promise<{ isOk: boolean; output: string }> {
  return new Promise((resolve) => {
    execFile(command, words, { timeout: RUN_MS_MAX, windowsHide: true }, (error, stdout, stderr) =>
      resolve({ isOk: error === null, output: stdout + stderr || String(error?.code ?? '') }),
    );
  });
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
