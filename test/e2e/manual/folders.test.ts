// The transcripts of the pages about synced folders.
import { testTranscripts } from '../../docs/transcripts/run.ts';
import { FILES, join, startServer, startTeam } from '../../docs/transcripts/team.ts';

const EVERYONE = 'mt wait lab --everyone';

testTranscripts({
  'docs/use/folders.md': {
    async setUp(stage) {
      await startServer(stage);
      await join(stage, '', 'ann', 'bob', 'cat');
      stage.write('ann', FILES);
      stage.write('cat', { ...FILES, 'Team/plan.txt': 'We leave on Friday.\n', 'Team/notes.txt': 'Buy rope.\n' });
    },
    before: {
      bob$: (stage) => stage.run('ann', EVERYONE),
      cat$: (stage) => stage.run('ann', 'mt add_member lab cat', EVERYONE),
      async 'ann$ ls -1'(stage) {
        await stage.run('bob', 'mt sync lab --pause', 'echo Wednesday > Team/plan.txt');
        await stage.run('ann', 'echo Tuesday > Team/plan.txt', 'mt wait lab');
        await stage.run('bob', 'mt sync lab --resume', EVERYONE);
      },
    },
  },

  'docs/use/undo.md': {
    async setUp(stage) {
      await startTeam(stage, 'ann', 'bob');
      await stage.run('bob', 'echo oops > Team/plan.txt', EVERYONE, 'rm Team/report.pdf', EVERYONE);
    },
    before: {
      async 'ann$ mt sync lab --archive-limit'(stage) {
        stage.write('bob', { 'Team/talk.mp4': 12_000_000 });
        await stage.run('bob', EVERYONE, 'rm Team/talk.mp4', EVERYONE);
      },
      async 'ann$ mt purge'(stage) {
        await stage.run('ann', 'echo "port = 80" > Team/config.toml', EVERYONE);
        await stage.run('bob', 'echo "password = 1234" >> Team/config.toml', EVERYONE);
        await stage.run('ann', 'echo "port = 8080" > Team/config.toml', EVERYONE);
      },
    },
    // Either of the first two files may be published first.
    varying: [/(?<=ann published )\S+/g],
  },

  'docs/use/large-groups.md': {
    async setUp(stage) {
      await startTeam(stage, 'ann');
      stage.write('ann', { 'Team/video/take1.mov': 9_000_000, 'Team/video/take2.mov': 14_000_000 });
      await stage.run('ann', EVERYONE);
    },
    // A fast fetch has ended before this is printed.
    varying: [/Fetching .*? background\. /g],
  },

  'docs/use/icon.md': { setUp: (stage) => startTeam(stage, 'ann') },

  'docs/use/programs.md': { tools: ['jq'], setUp: (stage) => startTeam(stage, 'ann') },
});
