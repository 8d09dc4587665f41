// Trackers compare their state hashes, and one that differs from the majority exits. So under a release's log rules,
// this code must compute that release's hashes. The logs have every kind of record (test/fixtures/make-log-data.ts).
import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeCommand } from '../../../cluster/state/log/commands.ts';
import { type PinnedLog, pinnedLogOf } from '../../fixtures/folder-data.ts';
import { releasesSince } from '../../harness/release.ts';
import { hashHex, StateWorld } from './world.ts';

const ADVICE = 'A row or a reply has changed under released rules. See "Store something new" in CONTRIBUTING.md.';
const test = suite('cluster/state released hashes');

for (const release of releasesSince('0.9.0'))
  test(`a log of ${release} leads to that release's state hashes, also after a restart`, () => {
    const pinned: PinnedLog = JSON.parse(brotliDecompressSync(readFileSync(pinnedLogOf(release))).toString());
    const world = new StateWorld();
    const applied: Record<number, string> = {};
    const reloaded: Record<number, string> = {};
    for (const entry of pinned.entries) {
      world.commitUnlogged(decodeCommand(new Uint8Array(Buffer.from(entry, 'base64'))));
      if (!(world.index in pinned.hashes)) continue;
      applied[world.index] = hashHex(world.state);
      world.restart();
      reloaded[world.index] = hashHex(world.state);
    }
    assert.equal({ applied, reloaded }, { applied: pinned.hashes, reloaded: pinned.hashes }, ADVICE);
  });

test.run();
