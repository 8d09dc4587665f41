// What a newcomer does in the browser, from an invitation's address to a synced folder. Installing, between the two
// parts, is the caller's. With SHOTS=directory, each step saves a screenshot.
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';

export const USER_AGENTS = {
  windows:
    'Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36',
  linux: 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36',
  macos:
    'Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.0 Safari/605.1.15',
} as const;

/** A tab whose user has accepted the server's self-signed certificate. */
export async function openTab(browser: Browser, system: keyof typeof USER_AGENTS): Promise<Page> {
  const context = await browser.newContext({
    userAgent: USER_AGENTS[system],
    ignoreHTTPSErrors: true,
    permissions: ['clipboard-read', 'clipboard-write'],
  });
  context.setDefaultTimeout(90_000);
  return await context.newPage();
}

/**
 * Opens an invitation's address, and downloads the program that it offers. The code is then on the clipboard.
 * @returns the saved file.
 */
export async function downloadProgram(page: Page, invitationUrl: string, directory: string): Promise<string> {
  await page.goto(invitationUrl);
  await page.getByRole('heading', { name: 'invites you' }).waitFor();
  await saveScreenshot(page, '1-invitation');
  await copyCode(page);
  await saveScreenshot(page, '2-download');
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('link', { name: 'Download for' }).click(),
  ]);
  const path = join(directory, download.suggestedFilename());
  await download.saveAs(path);
  return path;
}

export async function copyCode(page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Sync to this computer' }).last().click();
  await page.getByText('The code is copied').waitFor();
}

/** On the page that the program has opened: pastes the code, and joins or logs in. */
export async function enterWithCode(page: Page, name: string, password: string): Promise<void> {
  await page.getByLabel('Invitation code').press('ControlOrMeta+V');
  await saveScreenshot(page, '3-code');
  await page.getByRole('button', { name: 'Continue' }).click();
  await page.getByLabel('Name').fill(name);
  await page.getByLabel('Password', { exact: true }).fill(password);
  await saveScreenshot(page, '4-account');
  await page.getByRole('button', { name: /^(Join|Log in)$/ }).click();
}

/**
 * Accepts the proposed top folder, and starting at login.
 * @returns the folder of the group lab, as its system writes it.
 */
export async function finishSetUp(page: Page): Promise<string> {
  const top = await page.getByLabel('Folder for').inputValue();
  for (const [step, name] of Object.entries({
    '5-folder': 'Choose the folder',
    '6-at-login': 'Start at login',
    '7-done': 'You are set up',
  })) {
    await page.getByRole('heading', { name }).waitFor();
    await saveScreenshot(page, step);
    await page.getByRole('button', { name: /^(Continue|Done)$/ }).click();
  }
  await page.getByRole('link', { name: 'This computer' }).waitFor();
  return `${top}${top.includes('\\') ? '\\' : '/'}lab`;
}

export async function saveScreenshot(page: Page, step: string): Promise<void> {
  if (process.env.SHOTS) await page.screenshot({ path: join(process.env.SHOTS, `journey-${step}.png`) });
}
