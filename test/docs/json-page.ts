// Generates docs/reference/json.md from the commands' declared answers.
import type * as v from 'valibot';
import { ANSWERS, formsOf } from '../../cli/answers/answers.ts';
import { commandsByTask } from '../../cli/help/command-table.ts';
import { AUDIT_DETAILS, AUDIT_TYPES } from '../../cli/reference/audit-meanings.ts';
import { type Field, fieldsOf, fieldTable } from '../../cli/reference/fields.ts';
import { computerRowSchema } from '../../codec/control/computer-api.ts';
import { folderRowSchema } from '../../codec/control/folder-api.ts';
import { errorWireSchema } from '../../codec/errors.ts';
import { invitationRowSchema } from '../../codec/tracker/people-api.ts';

/** The objects that many answers contain. `owner` selects their fields' meanings. */
const COMMON_OBJECTS = [
  { title: 'Error', owner: 'error', schema: errorWireSchema },
  { title: 'Computer', owner: 'computers', schema: computerRowSchema },
  { title: 'Invitation', owner: 'invitations', schema: invitationRowSchema },
  { title: 'Hold', owner: 'held', schema: folderRowSchema.entries.held.wrapped },
];
const COMMON_LINKS = new Map<v.GenericSchema, string>(
  COMMON_OBJECTS.map(({ title, schema }) => [schema, `[${title.toLowerCase()}](#${title.toLowerCase()})`]),
);

/** A longer answer that two commands share is described once. */
const REPEATED_FIELDS_MAX = 3;

/** A paragraph in Markdown, or a table. */
type Block = string | { readonly owner: string; readonly fields: readonly Field[] };

export async function jsonPage(): Promise<string> {
  const texts = (await answerBlocks()).map((block) => (typeof block === 'string' ? block : fieldTable(block.fields)));
  return [...texts, ...auditSection()].join('\n\n');
}

export async function answerBlocks(): Promise<Block[]> {
  const blocks: Block[] = ['## Common objects'];
  for (const { title, owner, schema } of COMMON_OBJECTS)
    blocks.push(`### ${title}`, { owner, fields: fieldsOf(owner, schema) });

  for (const { title, commands } of await commandsByTask()) {
    const names = commands.flatMap(([name, { actions }]) =>
      actions.length > 0 ? actions.map((action) => `${name} ${action}`) : name,
    );
    blocks.push(`## ${title}`, ...names.flatMap(commandBlocks));
  }
  return blocks;
}

function commandBlocks(name: string): Block[] {
  const declaration = ANSWERS[name]!;
  const blocks: Block[] = [`### mt ${name}`];
  if (typeof declaration === 'string') blocks.push(declaration);

  for (const { condition, schema } of formsOf(declaration)) {
    const fields = fieldsOf(name, schema, COMMON_LINKS);
    const original = Object.keys(ANSWERS).find((other) => ANSWERS[other] === schema) ?? name;
    const isRepetition = original !== name && fields.length > REPEATED_FIELDS_MAX;

    if (condition !== null) blocks.push(`${condition}:`);
    if (isRepetition) blocks.push(`The answer of [\`mt ${original}\`](#mt-${original.replace(' ', '-')}).`);
    else blocks.push({ owner: name, fields });
  }
  return blocks;
}

function auditSection(): string[] {
  const types = Object.entries(AUDIT_TYPES).map(
    ([type, [meaning, ...details]]) =>
      `| \`${type}\` | ${meaning} | ${details.map((name) => `\`${name}\``).join(', ')} |`,
  );
  const details = Object.entries(AUDIT_DETAILS).map(([name, [type, meaning]]) => ({
    path: `detail.${name}`,
    type,
    isOptional: true,
    meaning,
  }));
  return [
    "## The audit's rows",
    'Each of the `events` of [`mt operator audit`](#mt-operator-audit) has one of these types.',
    ['| `type` | what happened | its `detail` may have |', '|---|---|---|', ...types].join('\n'),
    fieldTable(details),
  ];
}
