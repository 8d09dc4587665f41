// Which archived versions the store is asked about, and which a full archive may delete meanwhile.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MtError } from '../../../../../codec/errors.ts';
import { HOUR_MS } from '../../../../../codec/time.ts';
import { chooseEvicted } from '../../../../../daemon/folder/core/retention.ts';
import { StoreCopies } from '../../../../../daemon/folder/engine/archive/store-copies.ts';
import { confirmInStore } from '../../../../../daemon/transfers/proof/store-proof.ts';

const test = suite('the store and a full archive');
/** Versions of 10 bytes, the oldest first. */
const VERSIONS = [...'abcdefgh'].map((hash, index) => ({ hash, sizeBytes: 10, fromMs: index, untilMs: index + 1 }));

/** Plays a store that has these versions. */
function sceneWith(stored: string) {
  const scene = { asked: [] as string[], nowMs: 0, failure: null as MtError | null, onEnded: () => {} };
  const copies = new StoreCopies({
    clock: { wallMs: () => scene.nowMs },
    db: { progress: { settings: { team: true } } },
    wake: () => scene.onEnded(),
    ports: {
      async confirmInStore(hashes: readonly string[]) {
        if (scene.failure) throw scene.failure;
        scene.asked.push(hashes.join(''));
        return new Set(hashes.filter((hash) => stored.includes(hash)));
      },
    },
  } as never);
  /** Returns what a collection may delete, once any search that it has started is over. */
  const collect = async (bytes: number): Promise<string> => {
    const ended = new Promise<void>((resolve) => (scene.onEnded = resolve));
    const { confirmed, isFinal } = copies.take(VERSIONS, bytes);
    if (!isFinal) await ended;
    return [...confirmed].join('') + (isFinal ? ' and others' : '');
  };
  return { scene, collect };
}

test('versions that the store has confirmed are evicted before older ones', () => {
  const chosen = chooseEvicted(VERSIONS, 30, 100, new Set('hf'));
  assert.is(chosen.map(({ hash }) => hash).join(''), 'fha');
});

test('nothing is deleted before the store has answered, and it is asked only until enough is confirmed', async () => {
  const { scene, collect } = sceneWith('bcgh');
  assert.equal([await collect(10), await collect(10)], ['', 'bc and others']);
  assert.equal(scene.asked, ['a', 'bc']);
});

test('unconfirmed versions may go once the store has been asked about all', async () => {
  const { collect } = sceneWith('h');
  assert.equal([await collect(20), await collect(20)], ['', 'h and others']);
});

test('the store is asked again after the need has grown, the proof has aged or the trackers were away', async () => {
  const { scene, collect } = sceneWith('abcdefgh');
  assert.equal([await collect(10), await collect(30)], ['', 'a']);
  scene.nowMs += HOUR_MS;
  scene.failure = new MtError('TRACKER_UNREACHABLE', 'No tracker answers');
  assert.equal([await collect(10), await collect(10)], ['', '']);
});

test("a member's copy is not taken for the store's", async () => {
  const holders = [
    { peer: { fingerprint: 'laptop' }, items: [0, 1] },
    { peer: { fingerprint: 'server' }, items: [1], store: true },
  ];
  const confirmed = await confirmInStore(
    {
      nowMs: () => 0,
      locate: async () => ({ index: 1, copies: [1, 2], holders }) as never,
      confirm: async (_holder, copies) => copies.map(() => true),
    },
    ['a', 'b'],
  );
  assert.equal([...confirmed], ['b']);
});

test.run();
