// npm installs a package unchecked if its entry in the lock file has no checksum.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import lock from '../package-lock.json' with { type: 'json' };

const test = suite('the lock file');

test('every downloaded package has a checksum', () => {
  const downloaded = Object.entries(lock.packages).filter(
    ([path, { link }]) => path.includes('node_modules/') && !link,
  );
  const unchecked = downloaded.filter(([, { integrity }]) => !integrity).map(([path]) => path);
  assert.equal(unchecked, [], 'add the output of: npm view NAME@VERSION dist.integrity');
});

test.run();
