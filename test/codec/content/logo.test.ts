// Which images are accepted as a new logo.
import { readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { newLogoProblem } from '../../../codec/content/logo.ts';

const test = suite('a new logo');

for (const name of ['page-light.png', 'link.jpg']) {
  test(`${name} is accepted whole, and refused wherever it is cut`, () => {
    const image = readFileSync(new URL(`../../../docs/pictures/${name}`, import.meta.url));
    assert.is(newLogoProblem(image.toString('base64')), null);
    for (const length of [40, 300, image.length >> 1, image.length - 1])
      assert.is(newLogoProblem(image.toString('base64', 0, length)), 'This image is incomplete or damaged');
  });
}

test.run();
