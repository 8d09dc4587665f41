// A group's ignore rules: an ordered list of patterns that the owner and admins edit. Daemons apply them; the trackers
// only store them.

import { MtError, withCommand } from '../../../../codec/errors.ts';
import { IGNORE_RULES_MAX } from '../../../../codec/tracker/tree-rpc.ts';
import { requireGroup, requireManager, requireTreeRules } from '../../access/guards.ts';
import type { Rules } from '../../access/transaction.ts';
import { IGNORE_RULES_LENGTH_MAX } from '../../base/limits.ts';
import { TABLE } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import type { Tree } from '../../model/tree-records.ts';
import { ensureTree, raiseRevision } from '../../tree/tree.ts';

export const ignoreRules = {
  /** Adds and removes rules. Later rules override earlier ones, so adding an existing rule moves it to the end. */
  change_ignore_rules(tx, { group_id, add, remove }) {
    const { state } = tx;
    requireTreeRules(state, 'Changing ignore rules');
    const { user } = tx.session().daemon;
    const group = requireGroup(state, group_id);
    requireManager(group, user);

    const before = group.tree?.rules.map(({ pattern }) => pattern) ?? [];
    const patterns = new Set(before);
    for (const pattern of remove) patterns.delete(pattern);
    for (const pattern of add) {
      patterns.delete(pattern);
      patterns.add(pattern);
    }
    const after = [...patterns];

    if (after.length > IGNORE_RULES_MAX || after.join('').length > IGNORE_RULES_LENGTH_MAX) {
      throw new MtError(
        'INVALID_ARGUMENT',
        `A group may have at most ${IGNORE_RULES_MAX} ignore rules, with ${IGNORE_RULES_LENGTH_MAX} characters in all`,
        withCommand('Remove some first: ', `mt ignore ${group.id} --remove <pattern>`),
      );
    }
    if (after.join('\n') === before.join('\n')) return;

    const tree = ensureTree(state, group);
    for (const rule of tree.rules.splice(0)) state.records.delete(rule);
    for (const [position, pattern] of after.entries()) addIgnoreRule(state, tree, position, pattern);
    raiseRevision(state, group);

    // A watch whose installation is gone cannot make the uncovered files wait, so its successor must ask.
    const isNegation = (pattern: string): boolean => pattern.startsWith('!');
    if (add.some(isNegation) || before.some((pattern) => !isNegation(pattern) && !patterns.has(pattern)))
      for (const userId of [...(group.watchMarks?.keys() ?? [])].sort())
        state.addWatchRules(group, state.users.get(userId)!);
    tx.emit({ type: 'ignore_rules_changed', group_id: group.id, user_id: user.id, added: add, removed: remove });
  },
} satisfies Partial<Rules>;

export function addIgnoreRule({ records }: State, tree: Tree, position: number, pattern: string): void {
  tree.rules.push(records.insertFixed([TABLE.ignoreRule, tree.group.id, position, pattern], { pattern }));
}
