// What `mt archive_group` and `mt operator archive_group` share.

import * as Flags from '@oclif/core/flags';
import type { ArchivingReport } from '../../codec/tracker/archiving-api.ts';
import { archivingWarnings } from '../../codec/tracker/archiving-text.ts';
import type { Answer } from '../answers/answer-types.ts';
import { escapeForTerminal } from '../render/escape.ts';

export const ARCHIVING_FLAGS = {
  off: Flags.boolean({ description: 'Reopen the group' }),
  yes: Flags.boolean({ description: "Archive it also if the server's store lacks some of its files" }),
};

/** Returns the answer of either command, as JSON and as text. */
export function archivingAnswer(
  group_id: string,
  archived: boolean,
  report: ArchivingReport,
): { json: Answer<'archive_group'>; text: string } {
  const outcome = archived
    ? `${group_id} is archived. Its members can read and search it, and nobody can change it`
    : `${group_id} is open again. Files that were created or edited meanwhile wait for confirmation on their computers`;
  return {
    json: { group_id, archived, lacking: [], computers: [], ...report },
    text: [outcome, ...archivingWarnings(report)].map((line) => `${escapeForTerminal(line)}.`).join('\n'),
  };
}
