/** What the fields of the commands' answers mean. meanings.ts explains the keys. */
export const ANSWER_MEANINGS: Readonly<Record<string, string>> = {
  size: 'In bytes',
};
