// Runs `mt` at a computer's terminal, and answers its questions.
import * as assert from 'uvu/assert';
import { RunningMt } from '../cli/run-mt.ts';
import type { Computer } from './server.ts';
import type { World } from './world.ts';

/** By a part of each question, in the order in which they are asked. */
export type Answers = Record<string, string>;

export async function atTerminal(world: World, { env }: Computer, words: string[], answers: Answers): Promise<void> {
  const running = new RunningMt(words, { env: { MT_SOCKET: '', ...world.env, ...env }, terminal: true });
  for (const [question, answer] of Object.entries(answers)) {
    await running.shows(question);
    running.type(`${answer}\r`);
  }
  const { exit, stdout } = await running.done;
  assert.is(exit, 0, stdout);
}

export function newAccount(name: string): Answers {
  return { 'Your name here': name, [`A password for ${name}`]: 'a long password', Repeat: 'a long password' };
}
