// The everyday part of the table of faulty-sources.ts, with each way to fetch.
import { suite } from 'uvu';
import { addCases } from './faulty-sources.ts';

const test = suite('faulty sources, core');

addCases(test, [
  { way: 'delta', fault: 'trickling', role: 'holder' },
  { way: 'delta', fault: 'lying', role: 'preferred source' },
  { way: 'reader', fault: 'frozen', role: 'holder' },
  { way: 'swarm', fault: 'vanishing', role: 'preferred source' },
  { way: 'batch', fault: 'lying', role: 'preferred source' },
  { way: 'swarm', fault: 'zstd-bombing', role: 'holder' },
  { way: 'batch', fault: 'slow', role: 'holder' },
]);

test.run();
