// The whole table of faulty-sources.ts. `CASE=delta` runs the cases with that word in their title.
import { suite } from 'uvu';
import { addCases, FAULTS, ROLES, WAYS } from './faulty-sources.ts';

const test = suite('faulty sources');

addCases(
  test,
  ROLES.flatMap((role) => WAYS.flatMap((way) => FAULTS.map((fault) => ({ role, way, fault })))),
);

test.run();
