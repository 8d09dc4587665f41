// The whole table of faulty-sources.ts. `CASE=delta` runs the cases with that word in their title.
import { FAULTS, runCases, WAYS } from './faulty-sources.ts';

runCases(WAYS.flatMap((way) => FAULTS.map((fault) => ({ way, fault }))));
