// Messages have no final full stop, so that they can be a part of another sentence.

export function asSentence(text: string): string {
  return ['.', '?', '!'].includes(text.at(-1) ?? '') ? text : `${text}.`;
}
