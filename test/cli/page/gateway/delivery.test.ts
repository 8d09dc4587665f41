// Which drops continue a visitor's upload. A map stands for the tab's session storage.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Deliveries } from '../../../../cli/page/gateway/delivery.ts';
import { safety } from '../../../harness/safety.ts';

const test = suite("a visitor's delivery");

function openTab(): void {
  const items = new Map<string, string>();
  const value = {
    getItem: items.get.bind(items),
    setItem: items.set.bind(items),
    removeItem: items.delete.bind(items),
  };
  Object.defineProperty(globalThis, 'sessionStorage', { value, configurable: true });
}

/** Drops files on a page that was just loaded. Each is a name in `d`, optionally with a colon and its text. */
function drop(newKey: string, names: readonly string[], { link = '/d/1', lastModified = 1 } = {}) {
  const files = names.map((described) => {
    const [name, text = ''] = described.split(':');
    return { path: `d/${name}`, content: new File([text], name!, { lastModified }) };
  });
  const { delivery, indexes } = new Deliveries(link).add('d', files, newKey);
  return { delivery, key: delivery.listing.key, indexes, arrived: indexes.map((index) => delivery.hasArrived(index)) };
}

test('a directory continues with a file more, less or changed, and each file keeps its index', () => {
  openTab();
  drop('first', ['b', 'c', 'd']).delivery.mark(0, 'arrived');
  const more = drop('new', ['a', 'b', 'c', 'd']);
  safety.equal([more.key, more.indexes, more.arrived], ['first', [3, 0, 1, 2], [false, true, false, false]]);

  const changed = drop('new', ['b:edited', 'c']);
  safety.equal([changed.key, changed.indexes, changed.arrived], ['first', [4, 1], [false, false]]);
  assert.is(new Deliveries('/d/1').unfinished.length, 1);
  for (const index of changed.indexes) changed.delivery.mark(index, 'arrived');
  assert.is(new Deliveries('/d/1').unfinished.length, 0);
});

test('a refused file is no interruption, and joins its directory once it is renamed', () => {
  openTab();
  const { delivery } = drop('first', ['a', 'b.']);
  delivery.mark(0, 'arrived');
  delivery.mark(1, 'refused');
  assert.equal([new Deliveries('/d/1').unfinished.length, delivery.isComplete], [0, false]);
  assert.is(drop('new', ['a', 'b']).key, 'first');
});

test('a directory without a common file, through another link or in another tab begins anew', () => {
  openTab();
  drop('first', ['a', 'b']).delivery.mark(0, 'arrived');
  const others = [
    drop('1', ['a'], { link: '/d/2' }),
    drop('2', ['c']),
    drop('3', ['a:other']),
    drop('4', ['a'], { lastModified: 2 }),
  ];
  openTab();
  others.push(drop('5', ['a']));
  for (const [at, { key, arrived }] of others.entries()) safety.equal([key, arrived], [String(at + 1), [false]]);
});

test.run();
