import * as Flags from '@oclif/core/flags';
import * as v from 'valibot';
import { MtError } from '../../codec/errors.ts';
import { printable, requireId } from '../../codec/ids.ts';
import {
  LINK_DAYS_DEFAULT,
  LINK_LIFE_MS_MAX,
  LINK_UPLOAD_BYTES_DEFAULT,
  LINK_UPLOAD_FILES_DEFAULT,
  LINK_UPLOAD_FILES_MAX,
  RETIRED_MS,
} from '../../codec/limits.ts';
import { parseSize } from '../../codec/text/typed-size.ts';
import { type LinkMakers, type LinkRow, linkIdSchema, linkMakersSchema } from '../../codec/tracker/link-api.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { groupArg, optionalPathArg } from '../input/arguments.ts';
import { readPassword } from '../input/passwords.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { describeLink, MAKERS } from '../render/links.ts';
import { qrCodeOf } from '../render/qr-code.ts';
import { table } from '../render/table.ts';
import { formatSize, formatTime, parseNumber, plural } from '../render/units.ts';

const DAY_MS = 24 * 60 * 60_000;
const COLUMNS = [
  { left: 'LINK', whole: true },
  'PATH',
  'BY',
  { left: 'UNTIL', whole: true },
  { left: 'KIND', spare: 1 },
];
const OF_NEW_LINK = ['days', 'newest', 'upload', 'password-stdin', 'max-files', 'max-size', 'qr'] as const;

export default class Link extends BaseCommand {
  static override description = `Makes a link for somebody without an account.

The link shows a file or a directory as it is now, to anybody who has its address. It needs a gateway (mt gateway), and a computer with the content must be online. The address is printed once. Without a path, the command lists the group's links.`;
  static override examples = [
    'mt link lab report.pdf',
    { description: 'Always the newest files, for a month:', command: 'mt link lab Results/ --newest --days 30' },
    { description: 'For sending files in:', command: 'mt link lab Inbox/ --upload' },
    { description: 'End one:', command: 'mt link lab --revoke 3f2a9c01b7de' },
  ];
  static override args = { group_id: groupArg, path: optionalPathArg('The file or directory; / is the whole group') };
  static override flags = {
    days: Flags.string({
      description: `How long it works; fractions too (default: ${LINK_DAYS_DEFAULT})`,
      helpValue: 'N',
    }),
    newest: Flags.boolean({ description: 'Show it as it is when the link is opened', exclusive: ['upload'] }),
    'password-stdin': Flags.boolean({ description: 'Read a password for the link from stdin' }),
    upload: Flags.boolean({ description: 'Visitors add files to the directory, and see none' }),
    'max-files': Flags.string({
      description: `The files that an upload link takes (default: ${LINK_UPLOAD_FILES_DEFAULT})`,
      helpValue: 'N',
      dependsOn: ['upload'],
    }),
    'max-size': Flags.string({
      description: `The bytes that it takes in all (default: ${LINK_UPLOAD_BYTES_DEFAULT / 2 ** 30}G)`,
      helpValue: 'SIZE',
      dependsOn: ['upload'],
    }),
    qr: Flags.boolean({ description: 'Draw the address for a camera too' }),
    revoke: Flags.string({ description: 'End this link', helpValue: 'LINK_ID', exclusive: ['allow'] }),
    allow: Flags.string({
      description: "Who may make links in the group. The others' links end",
      options: linkMakersSchema.options,
    }),
  };
  static override errors = [
    ...CHANGE_ERRORS,
    ...(['INVALID_NAME', 'INVALID_ARGUMENT', 'NO_SUCH_GROUP', 'NO_SUCH_FILE', 'NO_SUCH_LINK'] as const),
    ...(['NOT_MEMBER', 'NOT_OWNER', 'FORBIDDEN'] as const),
  ] as const;
  static override subject = 'FOLDERS' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Link);
    const group_id = requireId('group', args.group_id);
    const misplaced = (args.path === undefined ? OF_NEW_LINK : (['revoke', 'allow'] as const)).find(
      (name) => flags[name],
    );
    if (misplaced) {
      const message = `--${misplaced} ${args.path === undefined ? 'needs a' : 'takes no'} path`;
      throw new MtError('USAGE', message, 'See: mt link --help');
    }
    if (flags.revoke !== undefined) return await this.#revoke(group_id, flags.revoke);
    if (flags.allow !== undefined) return await this.#allow(group_id, flags.allow as LinkMakers);
    if (args.path === undefined) return await this.#list(group_id);

    const { days = `${LINK_DAYS_DEFAULT}`, 'max-files': files = `${LINK_UPLOAD_FILES_DEFAULT}` } = flags;
    const terms = {
      mode: flags.upload ? 'upload' : flags.newest ? 'newest' : 'fixed',
      life_ms: parseNumber('days', days, LINK_LIFE_MS_MAX / DAY_MS, (value) => Math.round(value * DAY_MS)),
      files_max: parseNumber('max-files', files, LINK_UPLOAD_FILES_MAX, (n) => (Number.isInteger(n) ? n : 0)),
      bytes_max: flags['max-size'] ? parseSize('--max-size', flags['max-size']) : LINK_UPLOAD_BYTES_DEFAULT,
    } as const;
    const { path } = await this.readPath(group_id, args.path, { allowTop: true });
    const source = { fromStdin: true, noInput: flags['no-input'], signal: this.signal };
    const password = flags['password-stdin'] ? (await readPassword('Password', source)).text : null;
    const link = await this.ask('create_link', { group_id, path, password, ...terms });
    this.answerWhole(link, link.url);
    if (flags.qr && !flags.json) process.stdout.write(await qrCodeOf(link.url));
    const who = `Anybody with this address${password === null ? '' : ' and the password'}`;
    const what = path === '' ? `all of ${group_id}` : escapeForTerminal(path);
    const may = {
      upload: `add ${plural(terms.files_max, 'file')} (${formatSize(terms.bytes_max)}) to ${path === '' ? group_id : what}`,
      newest: `download ${what}, with later changes,`,
      fixed: `download ${what}, as it is now,`,
    }[terms.mode];
    this.note(`${who} can ${may} until ${formatTime(link.expires_at)}.`);
    this.note(`To end it sooner: mt link ${group_id} --revoke ${link.link_id}`);
    if (terms.mode === 'fixed' && terms.life_ms > RETIRED_MS) {
      this.warning('a file that is changed or deleted leaves this link 30 days later. --newest follows changes.');
    }
  }

  async #list(group_id: string): Promise<void> {
    const { links, allow } = await this.ask('list_links', { group_id });
    if (links.length === 0) this.note(`${group_id} has no links.`);
    if (allow !== 'members') this.note(`${MAKERS[allow]} may make links.`);
    const rowOf = (link: LinkRow) => [
      link.link_id,
      escapeForTerminal(link.path || '/'),
      link.user_id,
      formatTime(link.expires_at),
      describeLink(link),
    ];
    this.answer({ links }, () => table(COLUMNS, links.map(rowOf)));
  }

  async #revoke(group_id: string, typed: string): Promise<void> {
    const link_id = typed.trim().toLowerCase();
    if (!v.is(linkIdSchema, link_id)) {
      // An address would show its secret in the message.
      const named = typed.includes('/') ? 'with that address as its id' : printable(typed);
      throw new MtError('NO_SUCH_LINK', `${group_id} has no link ${named}`, `List its links: mt link ${group_id}`);
    }
    await this.ask('revoke_link', { group_id, link_id });
    this.done({ group_id, link_id }, `The link ${link_id} has ended.`);
  }

  async #allow(group_id: string, allow: LinkMakers): Promise<void> {
    await this.ask('allow_links', { group_id, allow });
    this.done({ group_id, allow }, `${MAKERS[allow]} may make links in ${group_id} now.`);
  }
}
