// The everyday part of the table of faulty-sources.ts: each way and each fault at least once.
import { runCases } from './faulty-sources.ts';

runCases([
  { way: 'delta', fault: 'slow' },
  { way: 'delta', fault: 'lying' },
  { way: 'reader', fault: 'frozen' },
  { way: 'swarm', fault: 'vanishing' },
  { way: 'batch', fault: 'lying' },
]);
