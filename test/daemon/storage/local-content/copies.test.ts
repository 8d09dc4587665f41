// The lookup by content over the real share registry and spool. e2e/transfers/local-copies.test.ts has every kind of
// copy with every reader.
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hexOf } from '../../../../daemon/base/system/hex.ts';
import { openDataDir } from '../../../../daemon/gateway/process/data-dir.ts';
import { Spool } from '../../../../daemon/gateway/spool/spool.ts';
import { hashBytes } from '../../../../daemon/storage/disk/hash-bytes.ts';
import { LocalCopies } from '../../../../daemon/storage/local-content/copies.ts';
import { shareHolder } from '../../../../daemon/transfers/shares/holder.ts';
import { GROUP, log, withShares } from '../../test-shares.ts';

const test = suite('copies');

test(
  'a missing, changed or corrupt copy does not hide an intact one',
  withShares(async ({ home, shares, put, record }) => {
    const copies = new LocalCopies([shareHolder(shares)]);
    const all = ['missing', 'changed', 'corrupt', 'intact'].map((name) => put(join(home, name), name, 'text'));
    for (const share of all) await shares.publish(share);
    rmSync(join(home, 'missing'));
    appendFileSync(join(home, 'changed'), '!');
    shares.change(record('corrupt'), { corrupt: Uint8Array.of(0x80) });
    const content = { ...all[0]!, fileName: 'corrupt' };
    assert.is((await copies.sources(content).next()).value?.fileName, 'intact');
    const { value: opened } = await copies.open(content, 'peer').next();
    await opened?.file.close();
    assert.is(opened?.copy.fileName, 'intact');
    const left = [...copies.find(content, 'peer')].map(({ fileName }) => fileName);
    assert.equal(left, ['intact', 'corrupt'], 'the others were reported');
  }),
);

test(
  'a single share and a download are found by content, in their group only, and confirm nothing',
  withShares(async ({ home, shares, put }) => {
    const copies = new LocalCopies([shareHolder(shares)]);
    const [shared, downloaded] = ['shared', 'downloaded'].map((name) => put(join(home, name), name, name));
    await shares.publish(shared!);
    await shares.addDownloaded(downloaded!);
    for (const { manifestHash, fileName } of [shared!, downloaded!]) {
      assert.ok(copies.has({ groupId: GROUP, manifestHash }, 'peer'));
      assert.not(copies.has({ groupId: 'other', manifestHash }, 'own'));
      const claims = [fileName, null].map((path) => ({ hash: hexOf(manifestHash), path }));
      assert.equal(await copies.confirm(GROUP, claims), [false, false]);
    }
  }),
);

test(
  'the spool serves its uploads, and never confirms',
  withShares(async ({ home }) => {
    const { db, close } = openDataDir(join(home, 'gateway'));
    const spool = new Spool({ db, directory: join(home, 'gateway', 'spool'), sizeBytesMax: 1 << 20, log });
    try {
      const bytes = Buffer.from('text');
      const { hash } = hashBytes(bytes);
      await spool.accept({
        userId: 'ann',
        groupId: GROUP,
        path: 'file',
        sizeBytes: bytes.length,
        body: async function* () {
          yield bytes;
        },
        publish: async () => {},
        signal: new AbortController().signal,
      });
      const copies = new LocalCopies([spool]);
      for (const purpose of ['own', 'peer'] as const) {
        const content = { groupId: GROUP, manifestHash: Buffer.from(hash, 'hex') };
        const { value: opened } = await copies.open(content, purpose).next();
        assert.is(opened?.copy.sizeBytes, bytes.length);
        await opened?.file.close();
      }
      const claims = ['file', null].map((path) => ({ hash, path }));
      assert.equal(await copies.confirm(GROUP, claims), [false, false]);
    } finally {
      await spool.close();
      close();
    }
  }),
);

test.run();
