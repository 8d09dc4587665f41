// Listings on a narrow terminal: what does not fit is cut, and the columns behind it stay where they are.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { table } from '../../../cli/render/table.ts';
import { widthOf } from '../../../cli/render/text.ts';

const test = suite('table');
const { isTTY, columns } = process.stdout;
test.before(() => {
  Object.assign(process.stdout, { isTTY: true, columns: 60 });
});
test.after(() => {
  Object.assign(process.stdout, { isTTY, columns });
});

test('columns stay aligned when text with double-width characters is truncated', () => {
  for (const length of [20, 39, 40, 41, 60]) {
    const rows = [
      ['日本語'.repeat(length), '1 MB'],
      [`a${'日本語'.repeat(length)}`, '22 MB'],
      ['plain', '333 MB'],
    ];
    const [, ...lines] = table(['file', { right: 'size' }], rows).split('\n');
    assert.equal(
      lines.map(widthOf),
      lines.map(() => 60),
      lines.join('\n'),
    );
  }
});

test.run();
