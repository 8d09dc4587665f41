import { resolve } from 'node:path';
import * as Flags from '@oclif/core/flags';
import * as v from 'valibot';
import {
  decodeInvitation,
  encodeInvitation,
  extractInvitation,
  INVITATION_TEXT_LENGTH_MAX,
  invitationUrlOf,
  isServerCode,
  loginCodeExpiredError,
  loginCodeMismatchError,
} from '../../codec/auth/invitation.ts';
import { withCause } from '../../codec/causes/causes.ts';
import { isMtError, MtError, nullOn } from '../../codec/errors.ts';
import { idSchema, printable, requireId, similarUserError } from '../../codec/ids.ts';
import { ID_LENGTH_MAX } from '../../codec/limits.ts';
import { foldLetters } from '../../codec/search.ts';
import { shellWord } from '../../codec/system/base/shell-word.ts';
import type { ControlResult } from '../client/control-client.ts';
import {
  type Cluster,
  canCreate,
  ownCluster,
  restartInCluster,
  shouldSwitchCluster,
  startDaemonFor,
} from '../client/joining.ts';
import { signOnNotice } from '../client/sign-on.ts';
import { offerAtLogin } from '../common/at-login.ts';
import { LOGIN_ERRORS, START_ERRORS } from '../common/error-sets.ts';
import { tryLogin } from '../common/generated-password.ts';
import { nextFolderLines } from '../common/next-folder.ts';
import { type Credentials, OtpCommand } from '../common/otp-command.ts';
import { returnWarnings } from '../common/returns.ts';
import { optionalArg, passwordArg } from '../input/arguments.ts';
import { joinCodeWords } from '../input/code-words.ts';
import { otpFlag } from '../input/otp.ts';
import {
  askHidden,
  askLine,
  type Password,
  passwordGivenTwice,
  readCodeAndPassword,
  readPassword,
  readStdin,
  requireTerminal,
} from '../input/passwords.ts';
import { MultilineError } from '../render/multiline-error.ts';
import { groupIdsOf, invitationSentence, listOfNames } from '../render/people.ts';
import { loginSteps } from '../render/sign-on.ts';
import { issueLoginCode, makeFirstOperator } from '../server/factor-policy.ts';
import { addAccount } from '../server/registration.ts';

type Opened = ControlResult<'open_invitation'>;

const CODE_UNUSED =
  "You were logged in already, so the code was not used. If you need the code to set up an operator's authenticator app, run mt logout, and then this command again.";
const NAME_PROMPT = 'Your name here';
const SCRIPT_ON_SERVER =
  'On the server, a script creates an account with mt trackerd users add <user_id>, and then runs mt login <user_id>. Both take --password-stdin.';

export default class Join extends OtpCommand<'join'> {
  static override description =
    `Joins with an invitation code. You need nothing else on this computer than mini-torrent.

It starts the daemon, creates your account and makes you a member of the invitation's groups. If you already have an account, give its name and password. It takes a login code too, from mt login_code or after a single sign-on. You can safely run it again.`;
  static override examples = [
    'mt join mt1…',
    {
      description: 'From a script, with the code and the password on stdin:',
      command: `printf '%s\\n%s' "$CODE" "$PASSWORD" | mt join - alice --password-stdin`,
    },
  ];
  static override args = {
    code: optionalArg(
      'The code or web address that you were sent, or a text that contains it; - reads it from stdin. Not needed on the computer that runs the tracker',
    ),
    user_id: optionalArg('Your user name; without it you are asked'),
    password: passwordArg,
  };
  static override flags = {
    'password-stdin': Flags.boolean({
      description: 'Read the password from stdin, after the code if that is there too',
    }),
    otp: otpFlag('If your account has an authenticator app: its code, or a recovery code'),
    'data-dir': Flags.string({ description: "The daemon's data directory, when it is started", helpValue: 'DIR' }),
  };
  static override errors = ['INVALID_INVITATION', ...LOGIN_ERRORS, 'USER_EXISTS', ...START_ERRORS] as const;

  /** Set if this run has made the server's first operator. */
  #role: { url: string | null } | null = null;

  override async run(): Promise<void> {
    this.argv = joinCodeWords(this.argv);
    const { args, flags } = await this.parseLine(Join);
    const fromStdin = flags['password-stdin'];
    if (fromStdin && args.password !== undefined) throw passwordGivenTwice();

    const { code: text, password } = await this.#readCode(args.code, fromStdin);
    const invitation = text === null ? null : decodeInvitation(text);
    const code = text === null ? null : extractInvitation(text);
    const cluster = invitation ?? (await ownCluster(process.env));
    const mayAsk = this.canAsk && !fromStdin;
    const typedName = args.user_id === undefined ? undefined : await this.#correctName(args.user_id, mayAsk);

    const here = await this.#userHere(cluster, flags['data-dir']);
    // There are three kinds of code. An invitation admits an account, a login code replaces the second factor of an
    // existing one, and a server code only locates the server, for an ordinary login.
    const isLogin = invitation !== null && isServerCode(invitation);
    // The daemon learns the server's addresses from the code, and then refuses it as an invitation.
    if (isLogin) await this.rpc('open_invitation', { code: code! }).catch(nullOn('INVALID_INVITATION'));
    const opened = code === null || isLogin ? null : await this.rpc('open_invitation', { code });

    const codeUser = opened?.is_login_code ? opened.user_id : undefined;
    const name = typedName === undefined ? codeUser : await this.#spellAs(codeUser ?? here, typedName);
    const isHere = here !== null && (name ?? here) === here;
    if (opened?.store) return this.#joinAsStore(code!);

    if (!isHere && name === undefined) {
      const isOnServer = code === null && cluster !== null;
      requireTerminal(
        'A name',
        flags['no-input'],
        isOnServer ? SCRIPT_ON_SERVER : 'Say who joins: mt join <code> <user_id>',
      );
    }
    if (opened?.is_login_code) requireOwnLoginCode(opened, name, isHere);
    else if (opened?.is_over && !isHere && name === undefined) throw expiredError();
    else if (opened) this.note(`${invitationSentence(opened)}.`);
    const needsPassword = !isHere && opened?.credential !== 'none';
    const source = { argument: args.password, fromStdin };
    const refuseNew = isLogin
      ? noAccountError
      : opened?.credential === 'sign_on'
        ? () => this.#signOnFirst(code!)
        : null;
    if (needsPassword && opened?.is_login_code && opened.credential === 'sign_on') throw await this.#staleCodeError();
    const user = needsPassword ? await this.#readUser(name, password, source, refuseNew) : null;

    const join = async (proven: Credentials | null) => {
      if (!isHere && !needsPassword) return this.rpc('join', { code: code!, user: { user_id: name! } });
      if (code !== null && !isLogin) return this.rpc('join', { code, user: proven });
      if (proven) await (isLogin ? this.rpc('login', proven) : this.#enter(proven, cluster));
      return { user_id: user?.user_id ?? here!, group_id: null };
    };
    const joined = await (user
      ? tryLogin(this.rpc, { ...user, signal: this.signal }, (password) =>
          this.withSecondFactor({ ...user, password }, flags.otp, join),
        )
      : join(null));

    await this.#printJoined(joined);
    for (const warning of await returnWarnings(this.rpc)) this.warning(warning);
    if (isHere && opened?.is_login_code && !opened.is_over) this.note(CODE_UNUSED);
    if (this.#role) this.#printOperatorRole(this.#role.url);

    const { monitorIfAtDesktop } = await import('../desktop/from-terminal.ts');
    if (!flags.json) await monitorIfAtDesktop(this.rpc, this.socket!, (text) => this.note(text));
    if (this.canOffer) await offerAtLogin('join', this.rpc, this.signal);
  }

  /** Prints the account, its new groups and the next commands to type. */
  async #printJoined(joined: ControlResult<'join'>): Promise<void> {
    const { user_id, group_id } = joined;
    const { json, socket } = this.globals;
    const group_ids = groupIdsOf(joined);
    const socketFlag = socket === undefined ? '' : ` --socket ${shellWord(socket)}`;
    if (group_id === null)
      return this.done({ ...joined, group_ids }, `You are in, as ${user_id}. ${await this.#nextStep()}${socketFlag}`);

    const next = await nextFolderLines(json ? null : this.rpc, group_ids, socketFlag);
    const files = group_ids.length > 1 ? `the files of ${group_id}` : 'its files';
    this.done(
      { ...joined, group_ids },
      `You are a member of ${listOfNames(group_ids)}, as ${user_id}. See ${files}: mt list_files ${group_id}${socketFlag}\n${next.join('\n')}`,
    );
  }

  /** Logs in as the store, with a code of `mt trackerd store_code`, which needs no name or password. */
  async #joinAsStore(code: string): Promise<void> {
    const { user_id } = await this.rpc('join_as_store', { code });
    const text = 'This computer is the store now. Say where it keeps the groups: mt top_folder <directory>';
    this.done({ user_id, group_id: null }, text);
  }

  #printOperatorRole(url: string | null): void {
    this.note(
      "You are the server's operator. The role needs an authenticator app. Set one up with: mt second_factor on",
    );
    if (url === null) return;
    this.note('Or open this within a day, and set it up under Account:');
    this.noteVerbatim(url);
  }

  /** Returns the suggested next command. Somebody who logs in again, as after a restore, already has groups. */
  async #nextStep(): Promise<string> {
    const groups = this.globals.json ? [] : ((await this.rpc('list_groups', {}).catch(nullOn()))?.groups ?? []);
    const own = groups.find(({ standing }) => standing === 'owner' || standing === 'member');
    return own
      ? `Sync a group of yours with: mt sync ${own.group_id} <directory>`
      : 'Make a group with: mt create_group <group_id> --team';
  }

  /** Creates the account, or logs in to the existing one. @param own the cluster whose tracker runs here. */
  async #enter({ otp, ...user }: Credentials, own: Cluster | null): Promise<void> {
    const isOfOwn = async () => own !== null && (await this.rpc('status', {})).cluster_keys?.includes(own.fingerprint);
    let isCreated = true;
    try {
      isCreated = (await this.rpc('create_user', user).catch(nullOn('USER_EXISTS'))) !== null;
    } catch (error) {
      if (!isMtError(error, 'FORBIDDEN') || !(await isOfOwn())) throw error;
      isCreated = (await addAccount(user, this.signal).catch(nullOn('USER_EXISTS'))) !== null;
    }

    const byCode = async () =>
      void (await this.rpc('join', { code: await issueLoginCode(user.user_id, this.signal), user }));
    if (isCreated && (await isOfOwn())) this.#role = await makeFirstOperator(user.user_id, this.signal).catch(nullOn());
    // Log in with a code issued with the cluster key, since an authenticator app set up in such a session is valid for
    // the operator role.
    if (this.#role) return byCode();
    try {
      await this.rpc('login', { ...user, otp });
    } catch (error) {
      // Whoever has the cluster key could reset the second factor anyway.
      if (!isMtError(error, 'SECOND_FACTOR_NEEDED') || otp !== undefined || !(await isOfOwn())) throw error;
      await byCode();
    }
  }

  /** Reads the code from the argument or stdin, where the password may follow as the last line. */
  async #readCode(
    argument: string | undefined,
    withPassword: boolean,
  ): Promise<{ code: string | null; password?: Password }> {
    if (v.is(idSchema, argument) && !/^mt\d/i.test(argument)) throw notACodeError(argument);
    if (argument !== '-') return { code: argument ?? null };
    if (process.stdin.isTTY) return { code: await askHidden('The code: ', this.signal, true) };
    return withPassword ? readCodeAndPassword() : { code: (await readStdin(INVITATION_TEXT_LENGTH_MAX)).text };
  }

  /**
   * Returns the logged-in user, or null. Starts the daemon if none runs, and switches an unused daemon to the code's
   * cluster.
   */
  async #userHere(cluster: Cluster | null, typedDataDir: string | undefined): Promise<string | null> {
    const dataDir = typedDataDir ? resolve(this.absolutePath(typedDataDir)) : undefined;
    const statusIfRunning = () => this.rpc('status', {}).catch(nullOn('DAEMON_UNREACHABLE'));
    let status = await statusIfRunning();

    // Later commands find the default socket by themselves, so it is given up only if it cannot exist.
    const isDefaultSocket = !this.globals.socket && !process.env.MT_SOCKET;
    if (status === null && dataDir !== undefined && isDefaultSocket && !canCreate(this.socket!)) {
      this.globals.socket = resolve(dataDir, 'peerd.sock');
      this.warning(
        `The default socket cannot be created. For later commands, set MT_SOCKET=${shellWord(this.socket!)}`,
      );
      status = await statusIfRunning();
    }

    if (status === null) {
      await startDaemonFor(cluster, { socket: this.socket!, dataDir });
      status = await this.rpc('status', {});
    }
    if (cluster !== null && shouldSwitchCluster(status, cluster)) {
      await this.stopDaemon();
      await restartInCluster(cluster, status);
    }
    return status.user_id;
  }

  /** Returns a valid user name. It proposes one for an invalid name, and prompts again. @throws MtError INVALID_NAME */
  async #correctName(typed: string, mayAsk: boolean): Promise<string> {
    if (v.is(idSchema, typed) || !mayAsk) return requireId('user', typed);
    const reason = typed.includes('@') ? 'is an e-mail address, not a user name' : 'cannot be a user name';
    this.warning(`"${printable(typed)}" ${reason}. Use letters (a-z), digits, dots, hyphens and underscores.`);
    return await this.#correctName(await askLine(NAME_PROMPT, nameFrom(typed), this.signal), true);
  }

  /** Returns the expected account's name if the typed one means that account, and else the typed one. */
  async #spellAs(expected: string | null, typed: string): Promise<string> {
    if (expected === typed || expected?.toLowerCase() !== typed.toLowerCase()) return typed;
    return (await this.rpc('find_user', { user_id: typed })).user_id ?? expected;
  }

  /**
   * Returns the account with this name, else the only one that matches it in another case, else null.
   * @throws MtError USER_EXISTS if several match in another case.
   */
  async #findAccount(typed: string): Promise<string | null> {
    const { user_id, similar } = await this.rpc('find_user', { user_id: typed });
    if (user_id !== null || similar === null) return user_id;
    const isAmbiguous = (await this.rpc('find_user', { user_id: similar })).similar !== null;
    if (isAmbiguous) throw similarUserError(typed, similar);
    return similar;
  }

  /**
   * Reads the user's name and password, prompting where needed.
   * @param known the password, if it came with the code.
   * @param refuseNew returns the error for a name without an account; null if the account can be created.
   */
  async #readUser(
    name: string | undefined,
    known: Password | undefined,
    source: { argument: string | undefined; fromStdin: boolean },
    refuseNew: ((userId: string) => MtError | Promise<MtError>) | null,
  ) {
    const typed = name ?? (await this.#correctName(await askLine(NAME_PROMPT, suggestedName(), this.signal), true));
    const account = await this.#findAccount(typed);
    const user_id = account ?? typed;
    const isNew = account === null;
    if (isNew && refuseNew) throw await refuseNew(user_id);

    const prompt = isNew ? `A password for ${user_id}: ` : `${user_id} has an account. Its password: `;
    const asking = { ...source, isNew, userId: user_id, noInput: this.globals['no-input'], signal: this.signal };
    const beforeAsking = async () => isNew || this.offerSignOn(user_id);
    return { user_id, password: known ?? (await readPassword(prompt, { ...asking, beforeAsking })) };
  }

  /** Returns the error for a newcomer, who must sign on. Only a terminal gets the address with the code in it. */
  async #signOnFirst(code: string): Promise<MtError> {
    const gateway = (await this.rpc('gateway_address', {})).url ?? 'https://<server>';
    const url = invitationUrlOf(gateway, this.canAsk ? encodeInvitation(decodeInvitation(code)) : '<code>');
    if (this.canAsk) this.noteVerbatim(url);
    return new MtError(
      'FORBIDDEN',
      withCause('On this server, a new account is created by single sign-on', 'sign_on_again'),
      `Open ${this.canAsk ? 'the address above' : url} in a browser, sign on, and choose "Sync to this computer".`,
    );
  }

  async #staleCodeError(): Promise<MtError> {
    const notice = await signOnNotice(this.rpc);
    const message = 'This account has no password, so only a code from a recent sign-on logs it in';
    return new MtError('FORBIDDEN', withCause(message, 'sign_on_again'), notice ? loginSteps(notice) : undefined);
  }
}

/** Derives a user name from an e-mail address or a full name, such as `zoe.li` from `Zoë Li`. */
function nameFrom(typed: string): string | undefined {
  const [local = ''] = typed.replace(/.*</, '').split(/[@+]/);
  const words = foldLetters(local).match(/[a-z\d][\w-]*/g) ?? [];
  return words.join('.').slice(0, ID_LENGTH_MAX) || undefined;
}

/** The system's user name, if it is a valid user id. */
function suggestedName(): string | undefined {
  const username = process.env.USER;
  return username !== 'root' && v.is(idSchema, username) ? username : undefined;
}

/**
 * Checks, before the user is prompted, that a login code is valid and for this account.
 * @throws MtError INVALID_INVITATION
 */
function requireOwnLoginCode({ user_id, is_over }: Opened, name: string | undefined, isHere: boolean): void {
  if (name !== user_id) throw loginCodeMismatchError(user_id);
  if (is_over && !isHere) throw loginCodeExpiredError();
}

/** The error for a first argument that looks like the name of a group or a user. */
function notACodeError(name: string): MtError {
  return new MultilineError(
    'INVALID_INVITATION',
    'The first argument must be an invitation code, which begins with "mt1"',
    [
      `To ask to join a group: mt join_group ${name}`,
      'To give your user name, put it after the code: mt join <code> [user_id]',
      'On the server, run mt join alone, and it asks for your name.',
    ],
  );
}

function noAccountError(userId: string): MtError {
  return new MtError(
    'INVALID_INVITATION',
    `There is no account "${userId}", and this code creates none`,
    'Check the name, or ask for an invitation.',
  );
}

function expiredError(): MtError {
  return new MtError(
    'INVALID_INVITATION',
    'This invitation has expired or was used up',
    'Ask its sender to make a new one with mt invite. If you have an account already: mt login <user_id>',
  );
}
