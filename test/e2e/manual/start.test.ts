// The transcripts of the README, and of the pages that a new user reads first.
import { testTranscripts } from '../../docs/transcripts/run.ts';
import { codeIn, FILES, startTeam, startTrackers } from '../../docs/transcripts/team.ts';

testTranscripts({
  'README.md': {
    async setUp(stage) {
      await startTeam(stage, 'ann', 'bob');
      const code = codeIn(await stage.run('ann', 'mt create_group talks', 'mt invite talks --uses 2'));
      for (const name of ['bob', 'eve']) await stage.run(name, `mt join ${code}`);
      await stage.run('ann', 'mt logout');
      stage.write('ann', { 'talk.mp4': 30_000_000 });
    },
    before: {
      // With these limits, both computers send a part.
      async 'eve$ mt download_file'(stage) {
        await stage.run('bob', 'mt download_file talks talk.mp4', 'mt limits --up 6M');
        await stage.run('ann', 'mt limits --up 9M');
        await stage.until('eve', 'mt list_seeders talks talk.mp4', /^bob .*complete/m);
      },
    },
    varying: [/(?<=\/s\) from )[^.]+/g],
  },

  'docs/start/server.md': {
    setUp: (stage) => stage.run('server', 'mkdir /mnt/backup'),
  },

  'docs/start/core.md': {
    async setUp(stage) {
      await startTrackers(stage, 1, 'ann', 'bob');
      await stage.run('bob', 'mt create_user bob', 'mt login bob');
      stage.write('ann', { 'report.pdf': FILES['Team/report.pdf'] });
    },
  },

  'docs/start/tour.md': { setUp: (stage) => startTeam(stage, 'ann') },

  'docs/start/how-it-works.md': { setUp: (stage) => startTeam(stage, 'ann', 'bob') },
});
