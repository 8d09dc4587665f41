// Selects the files of the manual for a package.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Lists the manual's pages, their pictures and the deployment files, relative to `root`. The README's pictures are left
 * out, because a download has a size budget.
 */
export function manualFiles(root: string): string[] {
  const pages = globSync(['CHANGELOG.md', 'SECURITY.md', 'docs/**/*.md'], { cwd: root });
  const pictures = pages.flatMap((page) => readFileSync(join(root, page), 'utf8').match(/pictures\/[\w.-]+/g) ?? []);
  const deployments = globSync('docs/deploy/**/*.yaml', { cwd: root });
  return [...pages, ...deployments, ...new Set(pictures.map((path) => `docs/${path}`))].sort();
}
