// The files of a group in the dumb model: what each version is, and who has it. Lists are searched from end to end.
import type { Outcome, Step } from './model.ts';

interface ModelShare {
  user: string;
  daemon: string;
  complete: boolean;
}
export interface ModelVersion {
  version: number;
  content: string;
  /** Who may replace, restore and remove the file while this is its newest version. */
  publisher: string;
  shares: ModelShare[];
}
/** Its versions, oldest first. */
export interface ModelFile {
  name: string;
  versions: ModelVersion[];
  /** How many of them are those of a deleted file whose name it took. */
  inherited?: number;
}

export class ModelFiles {
  readonly isOnline: (of: { user: string; daemon: string }) => boolean;
  /** What the group lists. */
  listed: ModelFile[] = [];
  /** Daemons, each with its user, that keep the group. */
  keepers: { user: string; daemon: string }[] = [];
  /** What can be brought back: of each name all that was removed from under it, in one line. */
  removed: ModelFile[] = [];

  readonly #rules: number;

  constructor(isOnline: ModelFiles['isOnline'], rules: number) {
    this.#rules = rules;
    this.isOnline = isOnline;
  }

  /** @param mayEdit all files, whoever published them. */
  run(step: Step, me: string, mayEdit: boolean): Outcome {
    const file = this.listed.find((one) => one.name === step.file);
    if (step.type === 'restore_file') return this.#restore(step, file, me, mayEdit);
    if (/keep/.test(step.type)) return this.#keep(step, me);
    if (step.type === 'give_up_copy') return this.#giveUp(step, file, me);
    const isFetched = step.type === 'begin_download' || step.type === 'record_share';
    if (isFetched && !file?.versions.some(({ content }) => content === step.content)) {
      return this.#fetchRemoved(step, me, mayEdit);
    }
    if (!file) {
      if (step.type !== 'share_file' && step.type !== 'replace_file') return 'NO_SUCH_FILE';
      const shares = [{ user: me, daemon: step.daemon, complete: true }];
      const gone = this.#rules < 3 ? undefined : this.removed.find(({ name }) => name === step.file);
      if (gone) {
        gone.inherited = gone.versions.length;
        publish(gone, step.content, me);
        move(shares, gone.versions.at(-1)!.shares);
        this.removed = this.removed.filter((one) => one !== gone);
        this.listed.push(gone);
        return 'ok';
      }
      const first = { version: 1, content: step.content, publisher: me, shares };
      this.listed.push({ name: step.file, versions: [first] });
      return 'ok';
    }
    return this.#change(step, file, me, mayEdit || file.versions.at(-1)!.publisher === me);
  }

  /** All shares of a user end. */
  depart(user: string): void {
    this.keepers = this.keepers.filter((keeper) => keeper.user !== user);
    for (const { versions } of [...this.listed, ...this.removed]) {
      for (const version of versions) version.shares = version.shares.filter((share) => share.user !== user);
    }
    for (const file of this.#rules < 3 ? [] : this.listed) {
      const newest = file.versions.at(-1)!;
      const held = own(file).findLast(hasCopy);
      if (held && held !== newest) publish(file, held.content, newest.publisher);
    }
    this.#sweep();
  }

  pass(publisher: string, heir: string): void {
    for (const { versions } of [...this.listed, ...this.removed]) {
      for (const version of versions) if (version.publisher === publisher) version.publisher = heir;
    }
  }

  #keep({ type, daemon }: Step, me: string): Outcome {
    this.keepers = this.keepers.filter((keeper) => keeper.user !== me || keeper.daemon !== daemon);
    if (type === 'keep_group') this.keepers.push({ user: me, daemon });
    return 'ok';
  }

  /** `uses`: how many others must have it. */
  #giveUp({ file: name, content, daemon, uses }: Step, listed: ModelFile | undefined, me: string): Outcome {
    const isMine = (share: ModelShare) => share.user === me && share.daemon === daemon;
    const all = [...this.listed, ...this.removed].filter((file) => file.name === name);
    const meant = all.flatMap(({ versions }) => versions).filter((version) => version.content === content);
    const whole = meant.flatMap(({ shares }) => shares).filter(({ complete }) => complete);
    if (whole.some(isMine)) {
      const keeps = ({ user, daemon }: ModelShare) =>
        this.#rules < 5 || this.keepers.some((keeper) => keeper.user === user && keeper.daemon === daemon);
      const others = whole.filter((share) => !isMine(share) && keeps(share));
      const count = new Set(others.map(({ user, daemon }) => `${user} ${daemon}`)).size;
      const isListed = listed?.versions.at(-1)?.content === content;
      const needed = Math.max(uses - 1, isListed ? 1 : 0);
      if (needed > 0 && (count < needed || !others.some((share) => this.isOnline(share)))) return 'FORBIDDEN';
    }
    for (const version of meant) version.shares = version.shares.filter((share) => !isMine(share));
    this.#sweep();
    return 'ok';
  }

  /** Only for who may bring it back, and for keepers; who has it hears that it is gone. */
  #fetchRemoved({ type, file: name, content, daemon }: Step, me: string, mayEdit: boolean): Outcome {
    const file = this.removed.find((one) => one.name === name);
    const meant = file?.versions.filter((version) => version.content === content).at(-1);
    const isMine = (share: { user: string; daemon: string }) => share.user === me && share.daemon === daemon;
    const mine = meant?.shares.find(isMine);
    const mayHave = mayEdit || meant?.publisher === me || this.keepers.some(isMine);
    if (!meant || !mayHave || mine?.complete) return 'NO_SUCH_FILE';
    if (!mine) meant.shares.push({ user: me, daemon, complete: type === 'record_share' });
    else if (type === 'record_share') mine.complete = true;
    return 'ok';
  }

  #change(step: Step, file: ModelFile, me: string, mayReplace: boolean): Outcome {
    const { type, daemon, content } = step;
    const newest = file.versions.at(-1)!;
    const isMine = (share: ModelShare) => share.user === me && share.daemon === daemon;
    const take = (version: ModelVersion, complete: boolean) => {
      const mine = version.shares.find(isMine);
      if (mine?.complete) return;
      if (!mine) version.shares.push({ user: me, daemon, complete });
      else if (complete) mine.complete = true;
      if (complete && version === file.versions.at(-1)) dropLatestEarlier();
    };
    /** The newest took the place of that one; older ones lie elsewhere. */
    const dropLatestEarlier = () => {
      const earlier = own(file).slice(0, -1);
      const latest = earlier.findLastIndex(({ shares }) => shares.some((one) => isMine(one) && one.complete));
      for (const other of earlier.slice(Math.max(0, latest))) other.shares = other.shares.filter((one) => !isMine(one));
    };
    switch (type) {
      case 'share_file':
        if (newest.content !== content) return 'FILE_EXISTS';
        if (newest.shares.find(isMine)?.complete) return 'ALREADY_SHARED';
        take(newest, true);
        return 'ok';
      case 'replace_file':
        if (newest.content !== content) {
          if (!mayReplace) return 'FORBIDDEN';
          if (step.uses === 2 && newest.content !== 'c0') return 'VERSION_CONFLICT';
          publish(file, content, newest.publisher);
          if (file.versions.at(-1)!.shares.find(isMine)?.complete) dropLatestEarlier();
        }
        take(file.versions.at(-1)!, true);
        return 'ok';
      case 'begin_download':
      case 'record_share': {
        const meant = file.versions.filter((one) => one.content === content).at(-1);
        if (!meant) return 'NO_SUCH_FILE';
        take(meant, type === 'record_share');
        return 'ok';
      }
      case 'stop_share':
        if (!own(file).some(({ shares }) => shares.some(isMine))) return 'NO_SUCH_SHARE';
        for (const version of own(file)) version.shares = version.shares.filter((share) => !isMine(share));
        this.#sweep();
        return 'ok';
      default:
        if (type === 'remove_version' && newest.content !== content) return 'VERSION_CONFLICT';
        if (!mayReplace) return 'FORBIDDEN';
        this.#remove(file);
        return 'ok';
    }
  }

  /** `uses` 1: the one before, or what was removed; 2: version 1. */
  #restore({ file: name, uses }: Step, listed: ModelFile | undefined, me: string, mayEdit: boolean): Outcome {
    const gone = this.removed.find((one) => one.name === name);
    if (listed && uses === 1 && gone) return 'FILE_EXISTS';
    const file = listed ?? gone;
    if (!file) return 'NO_SUCH_FILE';
    const newest = file.versions.at(-1)!;
    const editable = file.versions.filter(({ publisher }) => mayEdit || publisher === me);
    const target = uses === 2 ? file.versions[0] : listed ? file.versions.at(-2) : editable.at(-1);
    if (!mayEdit && (listed ? newest : (target ?? newest)).publisher !== me) return 'FORBIDDEN';
    if (!target) return 'NO_SUCH_FILE';
    if (listed && target.content === newest.content) return 'ok';
    if (!file.versions.some((one) => one.content === target.content && hasCopy(one))) return 'NO_SEEDERS';
    if (listed || target !== newest) publish(file, target.content, (listed ? newest : target).publisher);
    if (!listed) {
      file.inherited = 0;
      this.removed = this.removed.filter((one) => one !== file);
      this.listed.push(file);
    }
    return 'ok';
  }

  /** Files whose newest version nobody has whole leave the group; what nobody has any version of is forgotten. */
  #sweep(): void {
    for (const file of [...this.listed]) if (!hasCopy(file.versions.at(-1)!)) this.#remove(file);
    this.removed = this.removed.filter(({ versions }) => versions.some(hasCopy));
  }

  #remove(file: ModelFile): void {
    const newest = file.versions.at(-1)!;
    newest.shares = newest.shares.filter(({ complete }) => complete);
    this.listed = this.listed.filter((one) => one !== file);
    const before = this.removed.find(({ name }) => name === file.name);
    if (before) {
      this.removed = this.removed.filter((one) => one !== before);
      for (const version of file.versions) version.version += before.versions.length;
      file.versions = [...before.versions, ...file.versions];
      // Who has the same content several times is counted with the latest version that has it.
      for (const content of new Set(file.versions.map((one) => one.content))) {
        const alike = file.versions.filter((one) => one.content === content);
        for (const one of alike.slice(0, -1)) {
          move(one.shares, alike.at(-1)!.shares);
          one.shares = [];
        }
      }
    }
    this.removed = [...this.removed, file].filter(({ versions }) => versions.some(hasCopy));
  }
}

const own = ({ versions, inherited = 0 }: ModelFile) => versions.slice(inherited);
const hasCopy = ({ shares }: ModelVersion) => shares.some(({ complete }) => complete);

/** Who has this content from an earlier version has the newest. */
function publish(file: ModelFile, content: string, publisher: string): void {
  const shares: ModelShare[] = [];
  for (const earlier of file.versions.filter((one) => one.content === content)) {
    move(earlier.shares, shares);
    earlier.shares = [];
  }
  file.versions.push({ version: file.versions.length + 1, content, publisher, shares });
}

function move(from: readonly ModelShare[], to: ModelShare[]): void {
  for (const share of from) {
    const known = to.find((one) => one.user === share.user && one.daemon === share.daemon);
    if (!known) to.push(share);
    else if (share.complete) known.complete = true;
  }
}
