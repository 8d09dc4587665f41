// Every listing and everything that moves, on terminals from 60 columns: no line is longer, and what matters most is
// there.
import stringWidth from 'string-width';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { truncateText, widthOf, wrap } from '../../cli/render/text.ts';
import type { DownloadRow } from '../../codec/control/control-api.ts';
import { testOrSkip } from '../harness/skip.ts';
import { ControlServer } from './control-server.ts';
import { mt, RunningMt, whyNoTerminal } from './run-mt.ts';

const MB = 1024 * 1024;
const SIZES = [60, 100];
const SHA1 = '0123456789abcdef0123456789abcdef01234567';
/** As long as a real one. */
const CODE = `mt1${'Abc2'.repeat(28)}`;
const LONG_ID = 'g'.repeat(64);
const REASON =
  'No seeder is online: three users share this file, and none of their computers can be reached right now.';
const NAMES = [
  'node.tar',
  '日本語のとても長いファイル名がここにあります報告書最終版最終版の最終版.pdf',
  `a very long name ${'with many words '.repeat(12)}and an ending.zip`,
  `${'x'.repeat(240)}.bin`,
  '👨‍👩‍👧 family 👍.zip',
  'q\u0302x\u0302.txt',
];

const download = (file_name: string, at: number): DownloadRow => ({
  group_id: at % 2 === 0 ? 'lab' : LONG_ID,
  file_name,
  state: 'downloading',
  bytes_done: 42 * MB,
  size: 100 * MB,
  rate: 5 * MB,
  peers: 3,
  destination: '/tmp/x',
  reason: at === 1 ? REASON : null,
  reason_code: null,
});

const test = suite('screens');
let server: ControlServer;

test.before(async () => {
  const number = { term: 12, last_index: 1_234_567, commit_index: 1_234_567, applied_index: 1_234_567, lag: 0 };
  server = await ControlServer.start({
    list_files: () => ({
      files: NAMES.map((file_name) => ({ file_name, size: 5 * MB, sha1: SHA1, piece_count: 3, seeders: 2 })),
    }),
    list_groups: () => ({ groups: [{ group_id: LONG_ID, owner: LONG_ID, members: 300, standing: 'requested' }] }),
    list_members: () => ({ members: [{ user_id: LONG_ID, owner: false, online: true }] }),
    list_sessions: () => ({
      sessions: [
        { session: '0'.repeat(32), this_daemon: true, address: `[${'2001:'.repeat(7)}1]:1`, online: true, since: 1 },
      ],
    }),
    invite: ({ group_id, uses }) => ({
      code: CODE,
      url: null,
      invitation_id: '0123456789ab',
      group_id,
      uses,
      expires_at: 1,
    }),
    show_downloads: () => ({ downloads: NAMES.map(download) }),
    show_shares: () => ({
      shares: NAMES.map((file_name) => ({
        group_id: 'lab',
        file_name,
        path: `/home/a/b/${file_name}`,
        state: 'shared',
      })),
    }),
    tracker_status: () => ({
      leader: 1,
      trackers: [
        { ...number, number: 1, address: `${'tracker.'.repeat(12)}org:5353`, role: 'leader', reachable: true },
      ],
    }),
    download_file: async (_params, { emit }) => {
      emit(download(NAMES[2]!, 1));
      return await new Promise<never>(() => {});
    },
  });
});
test.after(() => server.stop());

/** What the terminal was sent, line by line, without the commands that move its cursor. */
function linesOf(output: string): string[] {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: terminal commands begin with one
  return output.split(/\r?\n|\x1b\[\d+F/).map((line) => line.replaceAll(/\x1b\[[?\d;]*[A-Za-z]/g, ''));
}

function fits(output: string, columns: number, what: string): string[] {
  const lines = linesOf(output);
  for (const line of lines) assert.ok(stringWidth(line) <= columns, `${what} at ${columns} columns: ${line}`);
  return lines;
}

testOrSkip(test, 'a code to copy is whole, however narrow the terminal is', whyNoTerminal, async () => {
  const { stdout } = await mt(['invite', 'lab'], { socket: server.socketPath, terminal: true, columns: 60 });
  assert.match(stdout, CODE);
});

for (const columns of SIZES) {
  testOrSkip(test, `listings fit ${columns} columns`, whyNoTerminal, async () => {
    const commands = ['list_files lab', 'list_groups', 'list_members lab', 'sessions', 'show_shares', 'tracker_status'];
    const lines = [...commands, 'show_downloads', 'list_files', 'help', 'help download_file', 'login --nonsense'];
    await Promise.all(
      lines.map(async (line) => {
        const { stdout } = await mt(line.split(' '), { socket: server.socketPath, terminal: true, columns });
        fits(stdout, columns, line);
      }),
    );
    const { stdout } = await mt(['list_files', 'lab'], { socket: server.socketPath, terminal: true, columns });
    assert.match(stdout, /node\.tar +5\.0 MB +2( .*)? 0123456789…/);
    assert.match(stdout, /x…x+\.bin +5\.0 MB/, 'the ending of a name stays');
  });

  testOrSkip(
    test,
    `progress output fits ${columns} columns, with name, per cent, time left and reason`,
    whyNoTerminal,
    async () => {
      for (const words of [
        ['download_file', 'lab', NAMES[2]!, '.'],
        ['show_downloads', '--watch'],
      ]) {
        const running = new RunningMt(words, { socket: server.socketPath, terminal: true, columns });
        await running.shows('be reached');
        running.type('\x03');
        const lines = fits((await running.done).stdout, columns, words[0]!);
        assert.ok(
          lines.some((line) => /^a very.*….*nding\.zip.* 42% .*12 s/.test(line)),
          lines.join('\n'),
        );
        assert.match(lines.join(' ').replaceAll(/\s+/g, ' '), REASON);
      }
    },
  );
}

testOrSkip(
  test,
  'off a terminal and with --full names and hashes are whole, and no long name pads the other rows',
  whyNoTerminal,
  async () => {
    const piped = await mt(['list_files', 'lab'], { socket: server.socketPath });
    assert.match(piped.stdout, NAMES[3]!);
    assert.match(piped.stdout, SHA1);
    assert.ok(piped.stdout.split('\n')[1]!.length < 80 + SHA1.length);
    const full = await mt(['list_files', 'lab', '--full'], { socket: server.socketPath, terminal: true, columns: 60 });
    assert.match(full.stdout, NAMES[3]!);
    assert.match(full.stdout, SHA1);
  },
);

test('text is measured in columns and cut between letters', () => {
  assert.equal(['ab', '日本', '👨‍👩‍👧', 'q\u0302', ''].map(widthOf), [2, 4, 2, 1, 0]);
  assert.is(truncateText('日本語日本語.pdf', 10, 'middle'), '日本….pdf');
  assert.is(truncateText('q\u0302q\u0302q\u0302', 2), 'q\u0302…');
  assert.is(truncateText('short', 5), 'short');
  assert.equal(wrap('  one two three', 9), ['  one two', '  three']);
  assert.equal(wrap(`see ${'/a'.repeat(10)} now`, 12), ['see', '/a/a/a…a/a/a', 'now']);
});

test('the width of Latin text is measured correctly without the slow Intl.Segmenter', () => {
  const all = Array.from({ length: 0x250 }, (_, code) => String.fromCharCode(code));
  for (const letter of [...all, '…'])
    assert.is(widthOf(`a${letter}`), stringWidth(`a${letter}`), JSON.stringify(letter));
  const { segment } = Intl.Segmenter.prototype;
  let looks = 0;
  Intl.Segmenter.prototype.segment = function (text) {
    looks++;
    return segment.call(this, text);
  };
  try {
    for (const text of ['4f0c9a1b2e…', 'Übersicht für März.pdf', 'か']) widthOf(text);
  } finally {
    Intl.Segmenter.prototype.segment = segment;
  }
  assert.is(looks, 1);
});

test.run();
