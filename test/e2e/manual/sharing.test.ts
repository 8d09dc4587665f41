// The transcripts of the pages about reaching files without a synced folder.
import { testTranscripts } from '../../docs/transcripts/run.ts';
import { join, shareLab, startServer, startTeam, syncLab } from '../../docs/transcripts/team.ts';

testTranscripts({
  'docs/use/links.md': {
    tools: ['curl'],
    async setUp(stage) {
      // `mt link` would warn of an IP address.
      await startServer(stage, 'files.example.org');
      await shareLab(stage, 'ann');
    },
  },

  'docs/use/phones.md': {
    tools: ['curl'],
    setUp: (stage) => startTeam(stage, 'ann'),
    before: {
      // curl plays the phone's app.
      async 'ann$ ls'(stage) {
        const made = await stage.run('ann', 'mt app_password lab --path Photos/ann --add --name curl --json');
        const { password } = JSON.parse(made);
        stage.write('phone', { 'DSC_0001.JPG': 300_000, 'DSC_0002.JPG': 310_000 });
        const address = 'https://files.example.org/dav/lab/Photos/ann/';
        await stage.run('phone', `curl -fsS -u ann:${password} -T 'DSC_000[1-2].JPG' ${address}`);
        await stage.run('ann', 'mt wait lab');
      },
    },
  },

  'docs/use/moving-in.md': {
    tools: ['rclone'],
    async setUp(stage) {
      await startServer(stage);
      await join(stage, 'lab', 'ann');
      stage.write('ann', { 'old/Projects/plan.txt': 'We leave on Monday.\n', 'old/Projects/Maps/lake.png': 300_000 });
      await stage.run('ann', 'rclone config create old alias remote=$HOME/old');
    },
    // rclone prints its settings in a random order.
    omits: [/^\w+ = .*$/gm],
  },

  'docs/use/datasets.md': {
    async setUp(stage) {
      await startServer(stage);
      await join(stage, 'lab', 'ann', 'node1');
      stage.write('ann', { 'Team/labels.csv': 4_000, 'Team/images/1.png': 300_000, 'Team/images/2.png': 280_000 });
      await syncLab(stage, 'ann');
    },
  },
});
