// The transcripts of the pages about a server's data and its network.
import { testTranscripts } from '../../docs/transcripts/run.ts';
import type { Stage } from '../../docs/transcripts/stage.ts';
import { shareLab, startBucket, startTrackers } from '../../docs/transcripts/team.ts';
import { addAddress } from '../../pictures/own-network.ts';

const FINGERPRINT = /^The SHA-256 fingerprint.*\n.*\n.*$/gm;
const NEXT_STEPS = /^The server offers no installer.*\n\nNext.*(\n .*)+$/gm;

async function startOffice(stage: Stage, flags = ''): Promise<void> {
  await stage.run('server', 'mkdir /mnt/backup /mnt/shared', `mt server start ${flags}`, 'mt join');
  await shareLab(stage, 'bob');
}

testTranscripts({
  'docs/operate/backup.md': {
    tools: ['restic'],
    async setUp(stage) {
      await startBucket(stage);
      await startOffice(stage, '--store /srv/groups');
    },
    before: {
      'server$ mt offsite status': (stage) => stage.until('server', 'mt offsite status', /^state +complete/),
      async 'new-server$ mt offsite restore'(stage) {
        await stage.run('server', `cp lab.recovery ${stage.computer('new-server').home}`);
        await stage.computer('server').die();
      },
    },
    omits: [FINGERPRINT],
  },

  'docs/operate/bucket.md': {
    tools: ['restic'],
    setUp: startBucket,
    before: {
      async bob$(stage) {
        await stage.run('server', 'mt join');
        await stage.until('server', 'mt offsite status', /^state +complete/);
        await shareLab(stage, 'bob');
      },
    },
    omits: [FINGERPRINT, NEXT_STEPS, /^server {2}.*(\n.*){3}$/gm, /^disk {2}.*/gms],
  },

  'docs/operate/distributed-store.md': { setUp: startOffice, omits: [FINGERPRINT] },

  'docs/operate/network.md': {
    setUp(stage) {
      stage.use(addAddress('192.168.1.21'));
      // The server's own daemon has port 18000 of every address.
      stage.computer('bob').env.MT_PEERD_ADDRESS = '192.168.1.21:18001';
      return startOffice(stage);
    },
    // These checks are not about the network, or need computers with networks of their own.
    omits: [/^\w+ +(socket|version|login|from outside|disk|open files|keys|hashing|shares) .*$/gm],
  },

  'docs/operate/trackers.md': {
    async setUp(stage) {
      await startTrackers(stage, 3, 'ann');
      await stage.run('ann', 'mt create_user ann', 'mt login ann');
    },
    before: {
      async 'ann$ mt create_group'(stage) {
        const status = await stage.run('ann', 'mt tracker_status --json');
        await stage.computer(`tracker-${JSON.parse(status).leader}`).die();
      },
    },
    // Any tracker may win an election.
    varying: [/(leader|follower|unreachable)( [\d-]+){5}/g],
  },
});
