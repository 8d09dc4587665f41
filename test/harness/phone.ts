// An authenticator app. Its codes come from oathtool, which shares no code with the product.
import { execFileSync } from 'node:child_process';
import { until } from './until.ts';

const STEP_MS = 30_000;

const presentStep = (): number => Math.floor(Date.now() / STEP_MS);

export class Phone {
  /** In base 32. */
  readonly secret: string;
  #lastStep = 0;

  constructor(secret: string) {
    this.secret = secret;
  }

  /**
   * A code that it has not given before. The trackers accept one step ahead, so only the third in a row has to wait.
   */
  async code(): Promise<string> {
    this.#lastStep = Math.max(this.#lastStep + 1, presentStep());
    const step = this.#lastStep;
    await until('the app shows the next code', () => step <= presentStep() + 1, { everyMs: 250 });
    return this.#codeOf(step);
  }

  /** What it would show if its clock were ten minutes ahead, or as many as given. */
  wrongCode(minutes = 10): string {
    return this.#codeOf(presentStep() + 2 * minutes);
  }

  #codeOf(step: number): string {
    const words = ['--totp', '--base32', `--now=@${(step * STEP_MS) / 1000}`, this.secret];
    return execFileSync('oathtool', words, { encoding: 'utf8' }).trim();
  }
}
