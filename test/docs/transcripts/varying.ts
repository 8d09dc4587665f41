// What differs between two runs of a transcript. A page shows the values of the run that wrote it, and a comparison
// ignores them.

/** Random values, which a later command may repeat. */
const ID = new RegExp(
  [
    /mt1\w+…/, // an invitation or a login code, shortened
    /\b(?:[\dA-F]{2}:){7,}[\dA-F]{2}\b/, // a certificate's fingerprint
    /\bmtapp-[\da-f-]+/, // an app password
    /\b[\da-f]{8,}\b/,
    /\br\d+\b/, // a revision
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
);

const MEASURES: readonly (readonly [RegExp, string])[] = [
  [/\b\d{4}[-/]\d\d[-/]\d\d(T\d+Z)?\b/g, 'DATE'],
  [/\b\d\d:\d\d(:\d\d)?\b/g, 'TIME'],
  [/\b[\d.]+ [KMGT]?B\b/g, 'SIZE'],
  [/\b[\d.]+ (ms|s|seconds?|min|minutes?)\b/g, 'DURATION'],
  [/\b(process|revision) \d+/g, '$1 NUMBER'],
];

/**
 * Returns a text without its ids, dates, sizes and durations. Their lengths move line breaks and the columns of
 * tables, so white space is ignored too.
 * @param others matches what else varies on one page.
 */
export function withoutVarying(text: string, others: readonly RegExp[] = []): string {
  let masked = text.replaceAll(/\s+/g, ' ');
  for (const pattern of others) masked = masked.replaceAll(pattern, '');
  masked = masked.replaceAll(ID, 'ID');
  for (const [pattern, name] of MEASURES) masked = masked.replaceAll(pattern, name);
  return masked;
}

/** Pairs the ids that a page shows with those of this run, so that a command can repeat an id of an earlier output. */
export class Ids {
  readonly #current = new Map<string, string>();

  /** Pairs the ids of two outputs of one command by their order. */
  learn(onPage: string, inRun: string): void {
    const current = inRun.match(ID) ?? [];
    for (const [index, id] of (onPage.match(ID) ?? []).entries())
      if (index < current.length) this.#current.set(id, current[index]!);
  }

  inRun(command: string): string {
    return command.replaceAll(ID, (id) => this.#current.get(id) ?? id);
  }
}
