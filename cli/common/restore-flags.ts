// The flags that `mt server restore` and `mt offsite restore` share.
import * as Flags from '@oclif/core/flags';

export const RESTORE_FLAGS = {
  until: Flags.string({
    description: "Where to stop in the log archive: a time, a segment's name, backup or end",
    helpValue: 'WHEN',
  }),
  replace: Flags.boolean({ description: "First move a stopped server's data aside. The store's directory stays" }),
};
