// The records of authenticator apps and login codes. access/second-factor.ts says what they prove.

import type { Row } from '../storage/content-hash.ts';
import { type RecordStore, StateRecord } from '../storage/record-store.ts';
import { TABLE, type User } from './records.ts';

export class Authenticator extends StateRecord {
  readonly user: User;
  /** In hex. Not encrypted: the backups of a server contain the only key that could seal it. */
  readonly secret: string;
  /** Log index that set it: tells a verdict on this app's code from one on an earlier app's. */
  readonly version: number;
  /** The time step of the last code that was accepted. */
  lastStep = 0;
  /** In hex; '' in the place of one that was used. */
  recoveryHashes: readonly string[] = [];
  /** Wrong codes in a row. They count only while `wrongUnder` is the password's version. */
  wrongCount = 0;
  wrongUnder = 0;

  constructor(user: User, secret: string, version: number) {
    super();
    this.user = user;
    this.secret = secret;
    this.version = version;
  }

  row(): Row {
    const { user, secret, version, lastStep, recoveryHashes, wrongCount, wrongUnder } = this;
    return [TABLE.authenticator, user.id, secret, version, lastStep, recoveryHashes.join(' '), wrongCount, wrongUnder];
  }
}

export interface LoginCodeTerms {
  readonly id: string;
  readonly user: User;
  /** In hex. */
  readonly secretHash: string;
  /** Log index that made it. It works only while the password is no newer. */
  readonly index: number;
  /** It works only while this session lasts; '' if it depends on none. */
  readonly session: string;
  /** `State.elapsed` at its end, and the same in Unix ms. */
  readonly endsAt: number;
  readonly expiresAt: number;
  /** The cluster key made it. */
  readonly isByClusterKey: boolean;
}

/** One that is over stays until room is needed, so that a repeated command cannot bring it back. */
export class LoginCode extends StateRecord {
  readonly terms: LoginCodeTerms;
  /** It was used or withdrawn. */
  isSpent = false;

  constructor(terms: LoginCodeTerms) {
    super();
    this.terms = terms;
  }

  row(): Row {
    const { id, user, secretHash, index, session, endsAt, expiresAt, isByClusterKey } = this.terms;
    return [TABLE.loginCode, id, user.id, secretHash, index, session, endsAt, expiresAt, this.isSpent, isByClusterKey];
  }
}

export class SecondFactors {
  readonly #records: RecordStore;
  readonly #apps = new Map<User, Authenticator>();
  readonly #codes = new Map<string, LoginCode>();
  readonly #codesByUser = new Map<User, readonly LoginCode[]>();

  constructor(records: RecordStore) {
    this.#records = records;
  }

  authenticatorOf(user: User): Authenticator | undefined {
    return this.#apps.get(user);
  }

  setApp(app: Authenticator): void {
    this.removeAuthenticatorOf(app.user);
    this.#apps.set(app.user, app);
    this.#records.insert(app);
  }

  removeAuthenticatorOf(user: User): void {
    const app = this.#apps.get(user);
    if (app !== undefined) this.#records.delete(app);
    this.#apps.delete(user);
  }

  code(id: string): LoginCode | undefined {
    return this.#codes.get(id);
  }

  allCodes(): LoginCode[] {
    return [...this.#codes.values()];
  }

  /** Oldest first. */
  codesOf(user: User): readonly LoginCode[] {
    return this.#codesByUser.get(user) ?? [];
  }

  addCode(code: LoginCode): void {
    const { id, user } = code.terms;
    const own = [...this.codesOf(user), code].sort((a, b) => a.terms.index - b.terms.index);
    this.#codes.set(id, code);
    this.#codesByUser.set(user, own);
    this.#records.insert(code);
  }

  spendCode(code: LoginCode): void {
    this.#records.update(code);
    code.isSpent = true;
  }

  removeCode(code: LoginCode): void {
    const { id, user } = code.terms;
    const own = this.codesOf(user).filter((one) => one !== code);
    this.#records.delete(code);
    this.#codes.delete(id);
    if (own.length > 0) this.#codesByUser.set(user, own);
    else this.#codesByUser.delete(user);
  }

  removeAllOf(user: User): void {
    this.removeAuthenticatorOf(user);
    for (const code of this.codesOf(user)) this.removeCode(code);
  }
}
