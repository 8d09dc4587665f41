// A real browser for the tests of the page: Debian's chromium, without a window, which meets nothing but this computer.
import { execFileSync } from 'node:child_process';
import { type Browser, chromium, type Page } from 'playwright-core';

/** The path of the browser, or null where there is none. */
export function findBrowser(): string | null {
  if (process.env.MT_BROWSER) return process.env.MT_BROWSER;
  try {
    // The whole browser draws its own toolbar for each context, even without a window.
    const search = 'command -v chromium-headless-shell || command -v chromium || command -v google-chrome';
    return execFileSync('sh', ['-c', search], { encoding: 'utf8' }).trim();
  } catch {
    return null;
  }
}

export function openBrowser(executablePath: string, flags: readonly string[] = []): Promise<Browser> {
  const quiet = ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--disable-quic'];
  // Without a GPU, Chromium would emulate one, which takes more CPU than drawing directly.
  return chromium.launch({ executablePath, args: [...quiet, '--disable-gpu', ...flags] });
}

/** Chooses files in a file input. Unlike Playwright's own method, it accepts a path that the browser cannot open. */
export async function pickPaths(page: Page, selector: string, files: string[]): Promise<void> {
  const devtools = await page.context().newCDPSession(page);
  const { root } = await devtools.send('DOM.getDocument');
  const { nodeId } = await devtools.send('DOM.querySelector', { nodeId: root.nodeId, selector });
  await devtools.send('DOM.setFileInputFiles', { nodeId, files });
}
