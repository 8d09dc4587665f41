// Reads and rewrites the transcripts of a page. A transcript is a `console` block. In it, `ann$ mt login ann` is a
// command on the computer `ann`, and the lines up to the next command are its output.

export interface Step {
  readonly computer: string;
  /** As typed, with its comment and its continuation lines. */
  readonly command: string;
  readonly output: string;
}

/** A block may be indented, as in a list. */
const BLOCK = /^( *)```console\n(.*?)^\1```$/gms;
const PROMPT = /^(?=[a-z][\w-]*\$ )/m;
const STEP = /^([a-z][\w-]*)\$ ((?:[^\n]*\\\n)*[^\n]*)\n(.*)$/s;

/** Returns the steps of all transcripts of a page, in order. @throws if a block has output before its first command. */
export function stepsOf(page: string): Step[] {
  return [...page.matchAll(BLOCK)].flatMap(([, indent, body]) => stepsOfBlock(indent!, body!));
}

/** Returns the page with other steps in place of its own, of which there must be as many. */
export function withSteps(page: string, steps: readonly Step[]): string {
  const remaining = [...steps];
  return page.replaceAll(BLOCK, (_, indent: string, body: string) => {
    const own = remaining.splice(0, stepsOfBlock(indent, body).length);
    return ['```console', ...own.map(textOf), '```'].join('\n').replaceAll(/^(?=.)/gm, indent);
  });
}

export function textOf({ computer, command, output }: Step): string {
  return `${computer}$ ${command}\n${output}`.trimEnd();
}

function stepsOfBlock(indent: string, body: string): Step[] {
  const parts = body.replaceAll(new RegExp(`^${indent}`, 'gm'), '').split(PROMPT);
  return parts.map((part) => {
    const [, computer, command, output] = STEP.exec(part) ?? [];
    if (computer === undefined) throw new Error(`A transcript begins with a command, as in "ann$ mt status":\n${part}`);
    return { computer, command: command!, output: output!.trimEnd() };
  });
}
