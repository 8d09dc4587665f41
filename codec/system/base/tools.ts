// Finds and runs the system's own programs.
import { execFile } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, isAbsolute, join, win32 } from 'node:path';
import { orNull } from '../../or-null.ts';
import { SYSTEM } from './kind.ts';

const RUN_MS_MAX = 30_000;
/** A list of all open files can exceed Node's default of 1 MiB. */
const OUTPUT_BYTES_MAX = 64 * 2 ** 20;
/** The directories, below %SystemRoot%, of the programs that are not in System32. */
const WINDOWS_DIRECTORIES: Readonly<Record<string, string>> = {
  explorer: '',
  powershell: 'System32\\WindowsPowerShell\\v1.0',
};
/** Searched after the PATH, which a service manager may leave short. */
const SYSTEM_DIRECTORIES = ['/usr/bin', '/bin', '/usr/sbin', '/sbin'];

/**
 * Returns the full path of a system program, which may not exist. A bare name would be looked up in the working
 * directory first on Windows, and elsewhere if the PATH has `.` or an empty entry. Other members may be able to write
 * there.
 */
export function systemProgram(name: string, system = SYSTEM): string {
  if (system === 'windows') {
    return win32.join(process.env.SystemRoot ?? 'C:\\Windows', WINDOWS_DIRECTORIES[name] ?? 'System32', `${name}.exe`);
  }
  const usual = SYSTEM_DIRECTORIES.map((directory) => join(directory, name));
  return findTool(name) ?? usual.find(isExecutable) ?? usual[0]!;
}

/** Returns the path of the first of these programs that is in the PATH, or null. */
export function findTool(...names: readonly string[]): string | null {
  return findToolIn(pathDirectories(), ...names);
}

/** The absolute entries of the PATH. */
export function pathDirectories(): string[] {
  return (process.env.PATH ?? '').split(delimiter).filter((directory) => isAbsolute(directory));
}

/** Returns the path of the first of these executables that is in one of the directories, or null. */
export function findToolIn(directories: readonly string[], ...names: readonly string[]): string | null {
  return names.flatMap((name) => directories.map((directory) => join(directory, name))).find(isExecutable) ?? null;
}

/**
 * Runs a program, and never throws. `output` is its stdout and stderr, or else why it did not run.
 * @param command a full path, or the name of a system program.
 */
export function runTool(command: string, words: readonly string[]): Promise<{ isOk: boolean; output: string }> {
  return new Promise((resolve) => {
    const program = isAbsolute(command) ? command : systemProgram(command.replace(/\.exe$/, ''));
    execFile(
      program,
      words,
      { timeout: RUN_MS_MAX, maxBuffer: OUTPUT_BYTES_MAX, windowsHide: true },
      (error, stdout, stderr) =>
        resolve({ isOk: error === null, output: stdout + stderr || String(error?.code ?? '') }),
    );
  });
}

function isExecutable(path: string): boolean {
  return orNull(() => accessSync(path, constants.X_OK)) !== null;
}
