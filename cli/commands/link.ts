import * as Flags from '@oclif/core/flags';
import * as v from 'valibot';
import { hashLinkSecret, secretInAddress } from '../../codec/auth/link-secret.ts';
import type { CreatedLink } from '../../codec/control/link-control.ts';
import { MtError, withCommand } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';
import {
  LINK_DAYS_DEFAULT,
  LINK_TTL_MS_MAX,
  LINK_UPLOAD_BYTES_DEFAULT,
  LINK_UPLOAD_FILES_DEFAULT,
  LINK_UPLOAD_FILES_MAX,
  VERSION_RETENTION_MS,
} from '../../codec/limits.ts';
import {
  LINK_TEXT_LENGTH_MAX,
  type LinkTextKind,
  linkTextProblem,
  normalizeLinkText,
} from '../../codec/text/link-text.ts';
import { parseCount, parseDays, parseQuota } from '../../codec/text/typed-size.ts';
import { LINE_BREAK } from '../../codec/text/typed-text.ts';
import { describeExposedUploads, describeHiddenUploads, targetOf } from '../../codec/tracker/exposed-uploads.ts';
import {
  LINK_ID_LENGTH,
  type LinkMakers,
  type LinkRow,
  linkIdSchema,
  linkMakersSchema,
  unknownLinkError,
} from '../../codec/tracker/link-api.ts';
import { ignoredUploadsOf } from '../client/folders.ts';
import { BaseCommand, type ParsedLine } from '../common/base-command.ts';
import { PATH_MANAGER_ERRORS } from '../common/error-sets.ts';
import { groupArg, optionalArg } from '../input/arguments.ts';
import { readPassword } from '../input/passwords.ts';
import { escapeForTerminal } from '../render/escape.ts';
import {
  audienceOf,
  describeDownloads,
  describeEndedLinks,
  describeIgnoredUploads,
  describeLeftOutFiles,
  describeLink,
  describeLinkProblem,
  describeReceived,
  disclosureWarnings,
  LINK_MAKER_LABELS,
  reachNotes,
} from '../render/links.ts';
import { formatAmount } from '../render/numbers.ts';
import { qrCodeOf } from '../render/qr-code.ts';
import { quoteForShell } from '../render/quoted.ts';
import { listTable } from '../render/table.ts';
import { formatSize, formatTime, plural } from '../render/units.ts';
import { whyUnreachable } from '../server/current-status.ts';

/** A smaller `--max-size` without a unit is a forgotten unit. */
const UPLOAD_BARE_BYTES_MIN = 1_000;
const OF_NEW_LINK = [
  'days',
  'newest',
  'live',
  'upload',
  'password-stdin',
  'max-files',
  'max-size',
  'title',
  'note',
  'qr',
] as const;
const WITHOUT_PATH = ['revoke', 'resume', 'extend', 'change', 'allow'] as const;

type LinkFlags = ParsedLine<typeof Link>['flags'];

export default class Link extends BaseCommand<'link'> {
  static override description = `Makes a link for somebody without an account.

The link shows a file or a directory as it is now, to anybody who has its address. It leaves out names that begin with a dot, and files that are deleted later. It needs a gateway (mt gateway), and a computer with the content must be online. The address is printed once. Without a path, the command lists the group's links.`;
  static override examples = [
    'mt link lab report.pdf',
    { description: 'Always the newest files, for a month:', command: 'mt link lab Results/ --live --days 30' },
    { description: 'For sending files in:', command: 'mt link lab Inbox/ --upload --title "Your drawings"' },
    { description: 'Extend a link to 30 days from now:', command: 'mt link lab --extend 3f2a9c01b7de --days 30' },
    { description: 'Let a link show hidden files too:', command: 'mt link lab --change 3f2a9c01b7de --hidden' },
    { description: 'Revoke a link:', command: 'mt link lab --revoke 3f2a9c01b7de' },
  ];
  static override args = { group_id: groupArg, path: optionalArg('The file or directory; / is the whole group') };
  static override flags = {
    days: Flags.string({
      description: `Days until it expires, such as 0.5 (default: ${LINK_DAYS_DEFAULT})`,
      helpValue: 'N',
    }),
    newest: Flags.boolean({ description: 'Always show the newest version', exclusive: ['upload'] }),
    live: Flags.boolean({
      description: 'As --newest or --upload, but it follows a renamed directory, and a deletion only suspends it',
    }),
    hidden: Flags.boolean({
      description: 'Also show names that begin with a dot, such as .env',
      allowNo: true,
      exclusive: ['upload'],
    }),
    'password-stdin': Flags.boolean({ description: 'Read a password for the link from stdin' }),
    upload: Flags.boolean({ description: 'Visitors add files to the directory, and see none' }),
    'max-files': Flags.string({
      description: `The most files that an upload link accepts (default: ${LINK_UPLOAD_FILES_DEFAULT})`,
      helpValue: 'N',
      dependsOn: ['upload'],
    }),
    'max-size': Flags.string({
      description: `The total size that it accepts (default: ${LINK_UPLOAD_BYTES_DEFAULT / 2 ** 30}G)`,
      helpValue: 'SIZE',
      dependsOn: ['upload'],
    }),
    title: Flags.string({
      description: `The heading of its page, of up to ${LINK_TEXT_LENGTH_MAX.title} characters`,
      helpValue: 'TEXT',
    }),
    note: Flags.string({
      description: `A message below it, of up to ${LINK_TEXT_LENGTH_MAX.note} characters`,
      helpValue: 'TEXT',
    }),
    qr: Flags.boolean({ description: 'Also print the address as a QR code' }),
    revoke: Flags.string({
      description: 'End the link with this id or address',
      helpValue: 'LINK_ID',
      exclusive: ['allow', 'resume'],
    }),
    resume: Flags.string({
      description: 'Let a suspended link show what is at its last path',
      helpValue: 'LINK_ID',
      exclusive: ['allow'],
    }),
    extend: Flags.string({
      description: 'Let the link with this id or address work for --days from now',
      helpValue: 'LINK_ID',
      dependsOn: ['days'],
      exclusive: ['allow', 'resume', 'revoke'],
    }),
    change: Flags.string({
      description: 'Apply --hidden or --no-hidden to the link with this id or address',
      helpValue: 'LINK_ID',
      exclusive: ['allow', 'resume', 'revoke', 'extend'],
    }),
    yes: Flags.boolean({
      description: 'Do not ask. Without a terminal, --resume and a link that exposes uploads need it',
    }),
    allow: Flags.string({
      description: "Who may make links in the group. The others' links end",
      options: linkMakersSchema.options,
    }),
  };
  static override errors = [...PATH_MANAGER_ERRORS, 'NO_SUCH_LINK', 'VERSION_CONFLICT', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Link);
    const { group_id } = args;

    const misplaced = (args.path === undefined ? OF_NEW_LINK : WITHOUT_PATH).find(
      (name) => flags[name] !== undefined && flags[name] !== false && !(name === 'days' && flags.extend !== undefined),
    );
    if (misplaced) {
      const message = `--${misplaced} ${args.path === undefined ? 'needs a' : 'takes no'} path`;
      throw new MtError('USAGE', message, withCommand('See: ', 'mt link --help'));
    }

    if (args.path === undefined && (flags.change === undefined) !== (flags.hidden === undefined)) {
      const message =
        flags.change === undefined ? '--hidden needs a path, or --change' : '--change needs --hidden or --no-hidden';
      throw new MtError('USAGE', message, withCommand('See: ', 'mt link --help'));
    }

    if (flags.change !== undefined) return await this.#change(group_id, linkIdOf(group_id, flags.change), flags.hidden);
    if (flags.revoke !== undefined) return await this.#revoke(group_id, linkIdOf(group_id, flags.revoke));
    if (flags.resume !== undefined) return await this.#resume(group_id, linkIdOf(group_id, flags.resume), flags.yes);
    if (flags.extend !== undefined) return await this.#extend(group_id, linkIdOf(group_id, flags.extend), flags);
    if (flags.allow !== undefined) return await this.#allow(group_id, flags.allow as LinkMakers);
    if (args.path === undefined) return await this.#list(group_id);
    await this.#create(group_id, args.path, flags);
  }

  async #create(group_id: string, typedPath: string, flags: LinkFlags): Promise<void> {
    const terms = termsOf(flags);
    const { path } = await this.readPath(group_id, typedPath, { allowTop: true });
    const { links } = await this.rpc('list_links', { group_id });
    const exposure = describeExposedUploads({ path, ...terms }, links);
    await this.confirm(linesOf(exposure), 'Make the link?');
    const password = flags['password-stdin'] ? await this.#readPassword(flags) : null;
    const request = {
      group_id,
      path,
      password,
      ...terms,
      yes: flags.yes || exposure !== null,
      timeout_ms: this.timeoutMs,
    };
    const link = await this.rpc('create_link', request, { unbounded: true });
    this.printVerbatim(link, link.url);
    if (flags.qr && !flags.json) process.stdout.write(await qrCodeOf(link.url));

    const what = path === '' ? `all of ${group_id}` : escapeForTerminal(path);
    const may = {
      upload: `add ${plural(terms.files_max, 'file')} (${formatSize(terms.bytes_max)}) to ${path === '' ? group_id : what}`,
      newest: `download ${what}, with later changes${flags.live ? ' and wherever it moves' : ''},`,
      fixed: `download ${what}, as it is now,`,
    }[terms.mode];
    this.note(`${audienceOf(link, password !== null)} can ${may} until ${formatTime(link.expires_at)}.`);
    for (const line of reachNotes(link)) this.note(line);
    for (const line of await whyUnreachable(link.url)) this.warning(line);
    if (terms.mode !== 'upload') this.#disclose(group_id, link);
    this.note(`To end it sooner: mt link ${group_id} --revoke ${link.link_id}`);
    if (terms.mode === 'fixed' && terms.life_ms > VERSION_RETENTION_MS) {
      this.warning(
        'if a file is changed, this link shows its old version for only 30 more days. --newest follows changes.',
      );
    }
  }

  /**
   * Reads the link's password from stdin.
   * @throws MtError INVALID_ARGUMENT if it has several lines, which no visitor can type.
   */
  async #readPassword(flags: LinkFlags): Promise<string> {
    const { text } = await readPassword('Password', this.passwordSource(flags));
    if (!LINE_BREAK.test(text)) return text;
    throw new MtError(
      'INVALID_ARGUMENT',
      'The password has several lines, so no visitor could type it',
      'Give one line.',
    );
  }

  #disclose(group_id: string, link: CreatedLink): void {
    const { files, size } = link;
    if (files === undefined || size === undefined) {
      this.warning('its files were neither listed nor kept. The trackers have stopped answering.');
    } else this.note(`It shows ${formatAmount({ files, size })}.`);
    const leftOut = describeLeftOutFiles(link);
    if (leftOut)
      this.note(`${escapeForTerminal(leftOut)} To show them: mt link ${group_id} --change ${link.link_id} --hidden`);
    for (const line of disclosureWarnings(link)) this.warning(escapeForTerminal(line));
  }

  async #list(group_id: string): Promise<void> {
    const request = { group_id, timeout_ms: this.timeoutMs, check: 'thorough' as const };
    const { allow, links, expired_links } = await this.rpc('list_links', request, { unbounded: true });
    const ignored_uploads = await ignoredUploadsOf(this.rpc, group_id);

    const all = [...links, ...(expired_links ?? [])];

    if (all.length === 0) this.note(`${group_id} has no links.`);
    if (allow !== 'members') this.note(`${LINK_MAKER_LABELS[allow]} may make links.`);
    const json = {
      links,
      ...(expired_links && { expired_links }),
      ...(ignored_uploads.length > 0 && { ignored_uploads }),
    };
    this.printResult(json, () =>
      listTable(all, [
        { left: 'LINK', whole: true, cell: (link) => link.link_id },
        { left: 'PATH', cell: (link) => escapeForTerminal(link.path || '/') },
        { left: 'BY', spare: 3, cell: (link) => link.user_id },
        { left: 'UNTIL', whole: true, spare: 2, cell: (link) => formatTime(link.expires_at) },
        { left: 'KIND', whole: true, spare: 1, cell: describeLink },
        { left: 'STATE', whole: true, cell: (link) => (expired_links?.includes(link) ? 'expired' : stateOf(link)) },
        { left: 'DOWNLOADED', whole: true, cell: (link) => (link.upload ? '' : describeDownloads(link, formatTime)) },
        all.some(({ upload }) => upload) && { left: 'RECEIVED', whole: true, spare: 4, cell: describeReceived },
      ]),
    );

    for (const link of links) {
      const problem = describeLinkProblem(link) ?? (link.partly_checked && 'not all of its files were checked');
      if (problem) this.note(`${link.link_id}  ${problem}`);
    }
    if (ignored_uploads.length > 0) this.warning(escapeForTerminal(describeIgnoredUploads(group_id, ignored_uploads)));
    if (links.some(({ state }) => state === 'suspended'))
      this.note(`To resume one: mt link ${group_id} --resume <link_id>`);
    if (expired_links) this.note(`To extend one: mt link ${group_id} --extend <link_id> --days ${LINK_DAYS_DEFAULT}`);
  }

  async #revoke(group_id: string, link_id: string): Promise<void> {
    await this.rpc('revoke_link', { group_id, link_id });
    this.done({ group_id, link_id }, `The link ${link_id} has ended.`);
  }

  async #change(group_id: string, link_id: string, hidden: boolean): Promise<void> {
    if (hidden) {
      const { links } = await this.rpc('list_links', { group_id });
      await this.confirm(linesOf(describeHiddenUploads(link_id, links)), 'Change the link?');
    }
    await this.rpc('set_link_hidden', { group_id, link_id, hidden });
    const effect = `${hidden ? 'shows' : 'leaves out'} names that begin with a dot`;
    this.done({ group_id, link_id, shows_hidden: hidden }, `The link ${link_id} now ${effect}.`);
  }

  async #extend(group_id: string, link_id: string, flags: LinkFlags): Promise<void> {
    const life_ms = parseDays('--days', flags.days!, LINK_TTL_MS_MAX);
    const { links, expired_links = [] } = await this.rpc('list_links', { group_id });
    const link = [...links, ...expired_links].find((row) => row.link_id === link_id);
    if (!link) throw unknownLinkError(group_id, link_id);
    if (expired_links.includes(link))
      await this.confirm(linesOf(describeExposedUploads(targetOf(link), links)), 'Extend the link?');
    const { expires_at } = await this.rpc('extend_link', { group_id, link_id, life_ms });
    this.done({ group_id, link_id, expires_at }, `The link ${link_id} now lasts until ${formatTime(expires_at)}.`);
    if (link.state === 'suspended')
      this.warning(`it is still suspended. To resume it: mt link ${group_id} --resume ${link_id}`);
    if (!link.newest && !link.upload)
      this.note('If a file is changed, this link shows its old version for only 30 more days.');
  }

  async #resume(group_id: string, link_id: string, isConfirmed: boolean): Promise<void> {
    const request = { group_id, link_id, timeout_ms: this.timeoutMs };
    const { entry, is_directory, ...shown } = await this.rpc('preview_link', request, { unbounded: true });
    const link = (await this.rpc('list_links', { group_id })).links.find((row) => row.link_id === link_id);
    if (!link) throw unknownLinkError(group_id, link_id);

    const { path } = link;
    const what =
      path === '' ? `all of ${group_id}` : `the ${is_directory ? 'directory' : 'file'} ${escapeForTerminal(path)}`;
    const json = { group_id, link_id, path, files: shown.files, size: shown.size, hidden: shown.hidden };
    if (link.state !== 'suspended') return this.done(json, `The link ${link_id} is not suspended.`);
    if (entry === null) {
      const advice = withCommand('Bring it back first: ', `mt restore_file ${group_id} ${quoteForShell(path)}`);
      throw new MtError('NO_SUCH_FILE', `${group_id} has nothing at "${printable(path)}", where the link led`, advice);
    }

    const effect = link.upload ? `add files to ${what}` : `download ${what}, which is ${formatAmount(shown)} now`;
    const warnings = disclosureWarnings(shown).map(escapeForTerminal);
    if (!isConfirmed) {
      const about = `The link of ${link.user_id} is ${describeLinkProblem(link)}. Its visitors will be able to ${effect}.`;
      await this.confirm([about, ...warnings], 'Resume it?');
    } else for (const line of warnings) this.warning(line);

    await this.rpc('resume_link', { group_id, link_id, entry });
    this.done(json, `The link ${link_id} works again. Its visitors can ${effect}.`);
  }

  async #allow(group_id: string, allow: LinkMakers): Promise<void> {
    const { links } = await this.rpc('list_links', { group_id });
    const { members } = await this.rpc('list_members', { group_id });
    await this.doubleCheck(linesOf(describeEndedLinks(allow, links, members)), 'Change the setting?');
    await this.rpc('allow_links', { group_id, allow });
    this.done({ group_id, allow }, `${LINK_MAKER_LABELS[allow]} may make links in ${group_id} now.`);
  }
}

function linesOf(warning: string | null): string[] {
  return warning === null ? [] : [escapeForTerminal(warning)];
}

function stateOf(link: LinkRow): string {
  return link.state === 'active' && describeLinkProblem(link) ? 'incomplete' : link.state;
}

/** Reads a new link's mode, lifetime, upload limits and texts from the flags. @throws MtError INVALID_ARGUMENT */
function termsOf(flags: LinkFlags) {
  const {
    days = `${LINK_DAYS_DEFAULT}`,
    'max-files': files = `${LINK_UPLOAD_FILES_DEFAULT}`,
    'max-size': size,
  } = flags;
  const terms = {
    mode: flags.upload ? 'upload' : flags.newest || flags.live ? 'newest' : 'fixed',
    ...(flags.live && { live: true as const }),
    ...(flags.hidden && { hidden: true }),
    life_ms: parseDays('--days', days, LINK_TTL_MS_MAX),
    files_max: parseCount('--max-files', files, { max: LINK_UPLOAD_FILES_MAX }),
    bytes_max: size === undefined ? LINK_UPLOAD_BYTES_DEFAULT : parseQuota('--max-size', size, UPLOAD_BARE_BYTES_MIN),
    title: parseText('title', flags.title),
    note: parseText('note', flags.note),
  } as const;
  if (terms.bytes_max === 0) throw new MtError('INVALID_ARGUMENT', 'With --max-size 0 the link would take nothing');
  return terms;
}

function parseText(kind: LinkTextKind, typed: string | undefined): string | undefined {
  const text = normalizeLinkText(kind, typed);
  const problem = text && linkTextProblem(kind, text);
  if (problem) throw new MtError('INVALID_ARGUMENT', problem);
  return text;
}

/** Returns a link's id. @param typed the id, or one of the link's URLs. @throws MtError NO_SUCH_LINK */
function linkIdOf(groupId: string, typed: string): string {
  const secret = secretInAddress(typed);
  if (secret) return Buffer.from(hashLinkSecret(secret)).toString('hex').slice(0, LINK_ID_LENGTH);
  const id = typed.trim().toLowerCase();
  if (v.is(linkIdSchema, id)) return id;
  // A mistyped address would show most of its secret in the message.
  throw unknownLinkError(groupId, /\/|[0-9a-f]{16}/.test(id) ? 'with that address' : printable(typed));
}
