// The result of each file's first run, saved so that an interrupted run can resume. Failures are saved too: otherwise
// resuming would hide a rare one. `.ci/run` empties the directory when the tree has changed.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FileResult } from './report.ts';

export class SavedResults {
  readonly #dir: string;

  constructor(dir: string) {
    this.#dir = dir;
    mkdirSync(dir, { recursive: true });
  }

  get(file: string): FileResult | null {
    const path = this.#pathOf(file);
    return existsSync(path) ? { ...JSON.parse(readFileSync(path, 'utf8')), isSaved: true } : null;
  }

  save(result: FileResult): void {
    const path = this.#pathOf(result.file);
    writeFileSync(`${path}.new`, JSON.stringify(result));
    renameSync(`${path}.new`, path);
  }

  #pathOf(file: string): string {
    return join(this.#dir, `${encodeURIComponent(file)}.json`);
  }
}
