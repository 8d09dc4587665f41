// Builds the parts of one folder's engine, each from those below it.

import { Committer } from '../apply/committer.ts';
import { Evictor } from '../apply/evictor.ts';
import { ExactNames } from '../apply/exact-names.ts';
import { Executor } from '../apply/executor.ts';
import { Fetcher } from '../apply/fetcher.ts';
import { Preconditions } from '../apply/preconditions.ts';
import { Publisher } from '../apply/publisher.ts';
import { SpaceBudget } from '../apply/space-budget.ts';
import { WriteProtection } from '../apply/write-protection.ts';
import { Archive } from '../archive/archive.ts';
import { Destroyer } from '../archive/destroyer.ts';
import { Holdings } from '../archive/holdings.ts';
import { StoreCopies } from '../archive/store-copies.ts';
import { Bundles } from '../bundles/bundles.ts';
import { Hasher } from '../scan/hasher.ts';
import { Scanner } from '../scan/scanner.ts';
import { OutgoingMoves } from '../siblings/outgoing-moves.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { DirectoryMoves } from './directory-moves.ts';
import { DriveRecords } from './drive-records.ts';
import { Guard } from './guard.ts';

/** All components of one folder's engine. */
export class Deps {
  readonly workspace: Workspace;
  readonly scanner: Scanner;
  readonly archive: Archive;
  readonly holdings: Holdings;
  readonly preconditions: Preconditions;
  readonly hasher: Hasher;
  readonly names: ExactNames;
  readonly budget: SpaceBudget;
  readonly fetcher: Fetcher;
  readonly committer: Committer;
  readonly protection: WriteProtection;
  readonly executor: Executor;
  readonly publisher: Publisher;
  readonly bundles: Bundles;
  readonly destroyer: Destroyer;
  readonly storeCopies: StoreCopies;
  readonly evictor: Evictor;
  readonly outgoingMoves: OutgoingMoves;
  readonly guard: Guard;
  readonly directoryMoves: DirectoryMoves;
  readonly driveRecords: DriveRecords;

  constructor(workspace: Workspace) {
    this.workspace = workspace;
    this.hasher = new Hasher(workspace);
    this.bundles = new Bundles(workspace);
    this.scanner = new Scanner(workspace, this.hasher, this.bundles);
    this.archive = new Archive(workspace, this.hasher, this.scanner, this.bundles);
    this.holdings = new Holdings(workspace);
    this.preconditions = new Preconditions(workspace);
    this.budget = new SpaceBudget(workspace);
    this.fetcher = new Fetcher(workspace, this.holdings, this.archive, this.budget);
    this.committer = new Committer(workspace, this.holdings, this.scanner);
    this.protection = new WriteProtection(workspace);
    this.destroyer = new Destroyer(workspace, this.archive);
    this.storeCopies = new StoreCopies(workspace);
    this.names = new ExactNames(workspace);
    this.executor = new Executor(this);
    this.guard = new Guard(workspace);
    this.outgoingMoves = new OutgoingMoves(workspace);
    this.publisher = new Publisher(workspace, this.preconditions, this.committer);
    this.evictor = new Evictor(this);
    this.directoryMoves = new DirectoryMoves(workspace, this.guard);
    this.driveRecords = new DriveRecords(workspace, this.scanner, this.guard);
  }
}
