// Paths with the characters that each format gives a meaning to.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type AutostartEntry,
  launchdAgent,
  repointedAgent,
  repointedCommandLine,
  repointedUnit,
  systemdUnit,
  windowsCommandLine,
} from '../../../../codec/system/desktop/autostart-formats.ts';

const test = suite('autostart formats');
const entry: AutostartEntry = {
  name: 'mini-torrent',
  description: 'mini-torrent daemon',
  program: ['/home/a b/100%/mt'],
  args: ['daemon', 'start', '--data-dir', '/x/$HOME "q" \\ <&>\nExecStop=y'],
  env: { XDG_STATE_HOME: '/s t/%h' },
  forks: true,
  log: '/log',
};

test('systemd expands nothing, and a newline starts no setting', () => {
  const lines = systemdUnit(entry).split('\n');
  assert.equal(
    lines.filter((line) => /^(Exec|Environment)/.test(line)),
    [
      String.raw`ExecStart="/home/a b/100%%/mt" daemon start --data-dir "/x/$$HOME \"q\" \\ <&>\nExecStop=y"`,
      'Environment="XDG_STATE_HOME=/s t/%%h"',
    ],
  );
});

test('launchd gets each word as text', () => {
  assert.match(launchdAgent(entry), '<string>/x/$HOME "q" \\ &#60;&#38;&#62;\nExecStop=y</string>');
});

test('Windows splits the line into the same words', () => {
  const line = windowsCommandLine({ ...entry, program: ['C:\\A B\\mt.exe'], args: ['--data-dir', 'D:\\', 'a\\"b'] });
  assert.is(line, String.raw`"C:\A B\mt.exe" --data-dir "D:\\" "a\\\"b"`);
});

test('a repointed entry is the one that the other program would write', () => {
  const programs = [entry.program, ['/bin/node', '/my daemon start/$&/mt.cjs'], ['/plain/mt']];
  for (const [before, program] of programs.flatMap((one) => programs.map((other) => [one, other] as const))) {
    const old = { ...entry, program: before };
    const wanted = { ...entry, program };
    assert.is(repointedUnit(systemdUnit(old), program), systemdUnit(wanted));
    assert.is(repointedAgent(launchdAgent(old), program), launchdAgent(wanted));
    assert.is(repointedCommandLine(windowsCommandLine(old), program), windowsCommandLine(wanted));
  }
});

test.run();
