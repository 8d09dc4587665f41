import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isNewerVersion } from '../../../codec/http/packages.ts';

const test = suite('codec packages');

test('versions are ordered by their numbers, so 0.10.0 is newer than 0.9.0', () => {
  const versions = ['0.1.0', '0.9.0', '0.9.2', '0.9.10', '0.10.0', '1.0.0'];
  for (const [position, version] of versions.entries())
    assert.equal(
      versions.filter((other) => isNewerVersion(version, other)),
      versions.slice(0, position),
    );
});

test.run();
