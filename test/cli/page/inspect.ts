// Checks that a view is accessible and needs no horizontal scrolling. With SHOTS=DIRECTORY, it also saves screenshots.
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import * as assert from 'uvu/assert';
import { isAccessible } from './visit.ts';

/** Checks the view in the window's present size and colour scheme. */
export async function inspect(page: Page, view: string): Promise<void> {
  await isAccessible(page);
  await assertFits(page, view);
}

/** Checks that the view fits a phone and a desktop, and leaves the window at the desktop's size. */
export async function inspectWidths(page: Page, view: string): Promise<void> {
  await isAccessible(page);
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    await assertFits(page, view);
  }
}

/** Checks the view in both colour schemes, and leaves the light one. */
export async function inspectSchemes(page: Page, view: string): Promise<void> {
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
    await inspect(page, view);
  }
}

/** Saves the view in both colour schemes, if SHOTS is set. */
async function saveScreenshots(page: Page, view: string): Promise<void> {
  if (!process.env.SHOTS) return;

  const isDark = await page.evaluate('matchMedia("(prefers-color-scheme: dark)").matches');
  for (const colorScheme of isDark ? (['light', 'dark'] as const) : (['dark', 'light'] as const)) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({
      path: join(process.env.SHOTS, `${view}-${page.viewportSize()!.width}-${colorScheme}.png`),
    });
  }
}

async function assertFits(page: Page, view: string): Promise<void> {
  await saveScreenshots(page, view);
  const overflow = await page.evaluate('document.documentElement.scrollWidth - innerWidth');
  assert.is(overflow, 0, `${view} fits ${page.viewportSize()!.width} px`);
}
