// The log at a terminal: sentences for people, and nothing in them that could command it.
import { pino } from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { formatLogLine } from '../../../codec/service/log-text.ts';

const test = suite('text log');

/** What is shown of one call of pino. */
function shown(write: (log: pino.Logger) => void, isColoured = false): string {
  const base = { tracker: 7 };
  const lines: string[] = [];
  write(pino({ base }, { write: (line: string) => void lines.push(formatLogLine(line, base, isColoured)) }));
  return lines.join('').replace(/^\S*\d\d:\d\d:\d\d\S*/, 'TIME');
}

test('a sentence replaces the message and the fields', () => {
  assert.is(
    shown((log) => log.info({ role: 'follower', sentence: 'Tracker 2 leads (term 3)' }, 'role changed')),
    'TIME Tracker 2 leads (term 3)\n',
  );
});

test('a line has the time, the level, the message and then the fields', () => {
  assert.is(
    shown((log) => log.info({ user: 'ann', count: 2 }, 'logged in')),
    'TIME logged in  user=ann count=2\n',
  );
  assert.is(
    shown((log) => log.warn('the disk is full')),
    'TIME warning: the disk is full\n',
  );
  assert.match(
    shown((log) => log.warn('the disk is full'), true),
    '\x1b[33mwarning: the disk is full\x1b[39m',
  );
});

test('an unexpected error has its stack, on lines of its own', () => {
  const [first, second] = shown((log) => log.error({ err: new TypeError('x is not a function') }, 'it failed')).split(
    '\n',
  );
  assert.is(first, 'TIME error: it failed: x is not a function');
  assert.match(second!, /^ +at /);
});

test('control characters in a message or field are replaced', () => {
  const evil = '\x1b]0;title\x07\n\u202e';
  assert.is(
    shown((log) => log.info({ file: evil }, evil)),
    'TIME ?]0;title???  file=?]0;title???\n',
  );
});

test.run();
