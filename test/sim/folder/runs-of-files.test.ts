// One listing stands for the probes of sidecars beside a run of files, but never for those of a file that may be a
// database.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Desk, scripted } from './script.ts';
import { SimDisk } from './sim-disk.ts';

const test = suite('runs of files');
const DATABASE = 'SQLite format 3\0'.padEnd(512, '.');
const JOURNAL = { 'p/z-journal': '\xd9\xd5\x05\xf9\x20\xa1\x63\xd7' };
const RUN = Object.fromEntries([...'abcdefgh'].map((name) => [`p/${name}`, name]));
const { list } = SimDisk.prototype;

/** As if the journal appeared just after each listing. */
function addLateJournal(desk: Desk): void {
  SimDisk.prototype.list = function (path) {
    return list.call(this, path).filter((name) => name !== 'z-journal');
  };
  desk.write(JOURNAL);
}

test.after.each(() => {
  SimDisk.prototype.list = list;
});

for (const [side, verb] of [
  ['ann', 'published'],
  ['bob', 'installed'],
] as const) {
  test(
    `a database is not ${verb} beside a journal that is newer than the listing`,
    scripted({ 'p/old': 'old' }, async (script) => {
      addLateJournal(script[side]);
      script.ann.write({ ...RUN, 'p/z': DATABASE });
      await script.sim.rest();
      assert.equal([script.bob.content()['p/h'], script.bob.content()['p/z']], ['h', undefined]);
    }),
  );

  test(
    `a file of any size is not ${verb} beside a listed journal`,
    scripted({ 'p/old': 'old' }, async (script) => {
      script[side].write(JOURNAL);
      script.ann.write({ ...RUN, 'p/z': `${DATABASE}torn` });
      await script.sim.rest();
      assert.equal([script.bob.content()['p/h'], script.bob.content()['p/z']], ['h', undefined]);
    }),
  );
}

test.run();
