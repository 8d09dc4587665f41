import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { fileRefusal } from '../../../../cluster/state/base/quoting.ts';
import { withCause } from '../../../../codec/causes/causes.ts';
import { MtError } from '../../../../codec/errors.ts';
import type { System } from '../../../../codec/system/base/kind.ts';
import { withLocalSuggestion } from '../../../../daemon/network/trackers/suggestions.ts';

const test = suite("trackers' suggestions");

test('names are quoted for this system, and flags come before --', () => {
  const cases: [string, System, string, string][] = [
    ['a.txt', 'linux', 'a.txt', 'a.txt <destination_path> --version 2'],
    ["it's", 'linux', `'it'\\''s'`, `'it'\\''s' <destination_path> --version 2`],
    ['-draft.txt', 'linux', '-- -draft.txt', '--version 2 -- -draft.txt <destination_path>'],
    ['=ls', 'linux', "'=ls'", "'=ls' <destination_path> --version 2"],
    ['a\u202egpj', 'linux', "'a\\u202egpj'", "'a\\u202egpj' <destination_path> --version 2"],
    ['a b', 'windows', '"a b"', '"a b" <destination_path> --version 2'],
    ['a,b.txt', 'windows', '"a,b.txt"', '"a,b.txt" <destination_path> --version 2'],
    ["it's $(calc)", 'windows', "'it''s $(calc)'", "'it''s $(calc)' <destination_path> --version 2"],
  ];
  const sentence = (first: string, second: string) =>
    `Bring it back with: mt restore_file lab ${first}. Or fetch it only for you: mt download_file lab ${second}`;
  for (const [name, system, first, second] of cases) {
    const refusal = fileRefusal(
      'NO_SUCH_FILE',
      withCause('gone', 'file_removed', { group: 'lab', file: name, version: '2' }),
    );
    const sent = MtError.fromWire(refusal.toWire());
    assert.is((withLocalSuggestion(sent, 'locate_file', system) as MtError).suggestion, sentence(first, second));
  }
});

test.run();
