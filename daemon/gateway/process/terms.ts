// Nothing is sent to a certificate authority before its terms were agreed to, by `--agree-tos` or at a terminal.
import { createInterface } from 'node:readline/promises';
import { termsQuestion } from '../../../codec/control/acme.ts';
import { MtError } from '../../../codec/errors.ts';
import type { GatewayArguments } from './arguments.ts';

/**
 * Prompts for agreement to the CA's terms if needed.
 * @returns the arguments, with `--agree-tos` added to `restartArgs` after a prompt.
 * @throws MtError USAGE
 */
export async function withTermsAgreement(args: GatewayArguments): Promise<GatewayArguments> {
  if (args.acme === null || args.acme.hasAgreed || args.atLogin === false) return args;
  const question = termsQuestion(args.acme.directory);
  if (!args.json && process.stdin.isTTY && process.stderr.isTTY && (await isAnsweredYes(question))) {
    return { ...args, restartArgs: [...args.restartArgs, '--agree-tos'] };
  }
  const message = "--domain needs your agreement to the certificate authority's terms";
  throw new MtError('USAGE', message, `${question} Then add: --agree-tos`);
}

async function isAnsweredYes(question: string): Promise<boolean> {
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  // Ctrl-C and Ctrl-D reject.
  const answer = await lines.question(`${question} [y/N] `).catch(() => '');
  lines.close();
  return /^y(es)?$/i.test(answer.trim());
}
