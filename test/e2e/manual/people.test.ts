// The transcripts of the pages about accounts and access.
import { testTranscripts } from '../../docs/transcripts/run.ts';
import { PASSWORD } from '../../docs/transcripts/stage.ts';
import { join, startServer, startTeam } from '../../docs/transcripts/team.ts';
import { Phone } from '../../harness/phone.ts';
import { TestProvider } from '../../harness/sign-on-provider.ts';

testTranscripts({
  'docs/use/account.md': {
    setUp: (stage) => startTeam(stage, 'old-laptop'),
    before: {
      async 'new-laptop$ mt computers --forget'(stage) {
        await stage.run('old-laptop', 'mt daemon stop');
        await stage.until('new-laptop', 'mt computers', /old-laptop +offline/);
      },
    },
    // The rows are sorted by their random ids.
    varying: [/(old-laptop|server) online|new-laptop this one/g],
  },

  'docs/operate/people.md': {
    async setUp(stage) {
      await startServer(stage);
      await join(stage, 'everybody', 'ann', 'cat');
      await stage.run('ann', 'mt create_group sales --team', 'mt create_group fair --team');
    },
  },

  'docs/operate/emergencies.md': {
    tools: ['oathtool'],
    async setUp(stage) {
      await startTeam(stage, 'ann', 'cat');
      const { secret } = JSON.parse(await stage.run('server', 'mt second_factor new --json'));
      const lines = `printf '%s\\n' '${PASSWORD}' ${secret} ${await new Phone(secret).code()}`;
      await stage.run('server', `${lines} | mt second_factor on --password-stdin`);
    },
    before: { 'ann$ mv': (stage) => stage.run('ann', 'echo KEY=1234 > Team/keys.env', 'mt wait lab --everyone') },
  },

  'docs/operate/sign-on.md': {
    async setUp(stage) {
      await startServer(stage);
      const provider = await TestProvider.start({ redirect: stage.asReal('https://files.example.org/sso') });
      stage.defer(() => provider.stop());
      stage.alias('https://id.example.org/realms/firm', provider.issuer);
      stage.write('server', { 'secret.txt': provider.secret });
      await stage.run('server', 'mt trackerd users add bob', 'mt trackerd users add nas');
    },
  },
});
