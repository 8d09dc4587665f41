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
import { Bundles } from '../bundles/bundles.ts';
import { Hasher } from '../scan/hasher.ts';
import { Scanner } from '../scan/scanner.ts';
import { OutgoingMoves } from '../siblings/outgoing-moves.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { DirectoryMoves } from './directory-moves.ts';
import { Guard } from './guard.ts';

/** All components of one folder's engine. */
export interface Deps {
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
  readonly evictor: Evictor;
  readonly outgoingMoves: OutgoingMoves;
  readonly guard: Guard;
  readonly directoryMoves: DirectoryMoves;
}

/** Constructs and wires the components of one folder's engine. */
export function buildDeps(workspace: Workspace): Deps {
  const hasher = new Hasher(workspace);
  const bundles = new Bundles(workspace);
  const scanner = new Scanner(workspace, hasher, bundles);
  const archive = new Archive(workspace, hasher, scanner, bundles);
  const holdings = new Holdings(workspace);
  const preconditions = new Preconditions(workspace);
  const budget = new SpaceBudget(workspace);
  const fetcher = new Fetcher(workspace, holdings, archive, budget);
  const committer = new Committer(workspace, holdings, scanner);
  const protection = new WriteProtection(workspace);
  const destroyer = new Destroyer(workspace, archive);
  const lower = {
    workspace,
    scanner,
    bundles,
    destroyer,
    archive,
    holdings,
    preconditions,
    hasher,
    names: new ExactNames(workspace),
    budget,
    fetcher,
    committer,
    protection,
  };
  const executor = new Executor(lower);
  const guard = new Guard(workspace);
  return {
    outgoingMoves: new OutgoingMoves(workspace),
    ...lower,
    executor,
    publisher: new Publisher(workspace, preconditions, committer),
    evictor: new Evictor({ ...lower, executor }),
    guard,
    directoryMoves: new DirectoryMoves(workspace, guard),
  };
}
