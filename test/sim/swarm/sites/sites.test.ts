import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { runSitesCase, sitesCases } from './cases.ts';

const test = suite('simulated sites');
const seed = Number(process.env.SEED ?? 1);

for (const name of Object.keys(sitesCases)) {
  test(`the choice of sources keeps its rules in the case ${name}`, async () => {
    const { summary, broken } = await runSitesCase(name, seed);
    assert.equal(broken, [], `${summary}: npm run sim -- swarm --sites --case ${name} --seed ${seed}`);
  });
}

test.run();
