// What SECURITY.md promises of the gateway within 5 s, by the numbers that it has there. It runs with no other test
// beside it.
import type { IncomingMessage } from 'node:http';
import { runSideBySide, settle } from '../../harness/folders.ts';
import { basic, downloadPath, Gateway, LARGE, linkTo, MIB, replyTo } from '../../harness/gateway.ts';
import { Leecher } from '../../harness/hostile-leecher.ts';
import { Member } from '../../harness/hostile-member.ts';
import { forSafety, safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

interface Computers {
  readonly computers: { computer_id: string; name: string; this_computer: boolean }[];
}

async function isCutShort(response: IncomingMessage): Promise<boolean> {
  if (!response.destroyed) await new Promise((resolve) => response.resume().once('close', resolve));
  return !response.complete;
}

runSideBySide('removal at the gateway', [
  {
    name: '4 and 7: a removal ends running downloads within 5 s, and a stalled one is not read ahead',
    async run(scene) {
      const [gateway, carol] = await Promise.all([new Gateway(scene.world).start(), scene.member('carol')]);
      const [a, c] = await scene.join({ members: [scene.ann, carol] });
      a.file('d/large.bin', LARGE);
      await settle(await a.sync());
      const file = await linkTo(a, 'd/large.bin');
      const directory = await linkTo(a, 'd');
      const ofCarol = await linkTo(c, 'd/large.bin');
      const inbox = await linkTo(a, 'd', '--upload');
      const visitor = gateway.visitor();
      const phone = await gateway.browserOf(carol);
      const { computers } = await carol.ok<Computers>('computers');
      const tablet = await gateway.browserOf(carol);
      const dav = { headers: basic(carol.name, `pw-${carol.name}`) };
      const path = downloadPath(a.group, 'd/large.bin');
      const stalled = await Promise.all([
        ...[file, directory, ofCarol].map(({ bytes }) => visitor.stall(bytes)),
        ...[phone.stall(path), tablet.stall(path), visitor.stall(`/dav/${a.group}/d/large.bin`, dav)],
      ]);
      const arriving = visitor.begin(`${inbox.bytes}/late`, { method: 'PUT', headers: { 'content-length': 2 * MIB } });
      arriving.write(Buffer.alloc(MIB));
      const refusal = replyTo(arriving);
      const ends = async (left: number, removal: Promise<unknown>) => {
        await removal;
        await forSafety(
          until(`${left} are left`, async () => (await gateway.metric('downloads')) === left, { timeoutMs: 5_000 }),
        );
      };
      safety.is(await gateway.metric('downloads'), 6);
      await ends(4, Promise.all([file, directory, inbox].map(({ id }) => a.ok('link', '--revoke', id))));
      safety.is((await refusal).status, 404);
      await ends(3, carol.ok('computers', '--forget', computers.find((one) => !one.this_computer)!.computer_id));
      safety.equal(
        { phone: await phone.status(path), tablet: await tablet.status(path, { headers: { range: 'bytes=0-0' } }) },
        { phone: 401, tablet: 206 },
      );
      await ends(0, a.ok('remove_member', carol.name));
      safety.equal(await Promise.all(stalled.map(isCutShort)), Array(6).fill(true));
      safety.ok((await gateway.metric('sent_bytes_total')) < (6 * LARGE) / 3);
      // The first pieces are in the cache.
      safety.ok(gateway.filesIn('cache').length > 0);
      const again = [
        tablet.status(path),
        visitor.status(`/dav/${a.group}/d/large.bin`, dav),
        visitor.status(ofCarol.bytes),
      ];
      safety.equal(await Promise.all(again), [403, 403, 404]);
    },
  },
  {
    name: '14: removing a snapshot ends its stalled downloads within 5 s',
    async run(scene) {
      const gateway = await new Gateway(scene.world).start();
      const [a] = await scene.join();
      a.file('large.bin', LARGE);
      await (await a.sync()).ok('snapshot', 's');
      const headers = basic('', (await a.ok<{ password: string }>('app_password', '--snapshots')).password);
      const stall = (path: string) => gateway.visitor().stall(`/snapshots/${a.group}/s/${path}`, { headers });
      const stalled = await Promise.all(['', 'large.bin'].map(stall));

      await a.ok('remove_snapshot', 's');
      await forSafety(
        until('none is left', async () => (await gateway.metric('downloads')) === 0, { timeoutMs: 5_000 }),
      );
      safety.equal(await Promise.all(stalled.map(isCutShort)), [true, true]);
    },
  },
  {
    name: "4: a link's expiry ends its running downloads within 5 s",
    async run(scene) {
      const [gateway, { ann: a }] = await Promise.all([new Gateway(scene.world).start(), scene.lab(['ann'])]);
      await a.upload(a.file('large.bin', LARGE).path);
      const visitor = gateway.visitor();
      let days = 1 / 86_400;
      const { link, stalled } = await until('downloads begin before their link expires', async () => {
        days *= 2;
        const link = await linkTo(a, '/', '--days', days.toFixed(6));
        const begun = [link.bytes, `${link.bytes}/large.bin`].map((path) => visitor.stall(path));
        return await Promise.all(begun).then(
          (stalled) => ({ link, stalled }),
          () => null,
        );
      });
      await until('it has expired', async () => (await visitor.status(link.page)) === 404, { everyMs: 200 });
      await forSafety(
        until('both have ended', async () => (await gateway.metric('downloads')) === 0, { timeoutMs: 5_000 }),
      );
      safety.equal(await Promise.all(stalled.map(isCutShort)), [true, true]);
    },
  },
  {
    name: '1 and 4: the spool serves members only, whatever ticket a removed one still has',
    async run(scene) {
      const { world, group: group_id } = scene;
      const [gateway, { ann: a }] = await Promise.all([new Gateway(world).start(), scene.lab(['ann'])]);
      safety.is((await (await gateway.browserOf(scene.ann)).upload(group_id, 'plan.txt', 'plan')).status, 200);
      const enter = async (name: string) => {
        const { name: user, address } = world.daemon(`${name}-${group_id}`);
        const member = await Member.join({ tracker: world.trackerAddress(1), address, user, isNew: true });
        await member.joinGroup(group_id);
        await a.ok('accept_request', user);
        const { ticket, file, peers } = await member.locate(group_id, 'plan.txt');
        member.close();
        const hello = { group_id, file_name: 'plan.txt', manifest_hash: file.manifest_hash, ticket };
        const dial = async () => {
          const leecher = new Leecher({ to: peers[0]!.address, identity: member.identity, hello, isIdle: true });
          await until('the gateway answers', () => leecher.isIn || leecher.isClosed);
          return leecher.isIn && leecher;
        };
        return { dial, remove: () => a.ok('remove_member', user) };
      };
      const [late, connected] = await Promise.all([enter('eve'), enter('fay')]);
      const waiting = await until('a member is admitted', connected.dial);
      await late.remove();
      safety.not.ok(await late.dial());
      await connected.remove();
      await forSafety(until('her connection has ended', () => waiting.isClosed, { timeoutMs: 5_000 }));
    },
  },
]);
