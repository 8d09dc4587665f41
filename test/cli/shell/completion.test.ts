// Completion in the real shells: bash, zsh and fish load the script that mt prints, and complete a line with it.
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { ControlServer } from '../control-server.ts';
import { MT, mt } from '../run-mt.ts';

const test = suite('completion');
const ODD_NAMES = ['my notes $1.txt', 'x:y=z', 'gpj\u202e.exe', '-draft'];
const folder = mkdtempSync(join(tmpdir(), 'mt-complete-'));
let server: ControlServer;
let env: NodeJS.ProcessEnv;

test.before(async () => {
  server = await ControlServer.start({
    list_groups: () => ({ groups: [{ group_id: 'laboratory', owner: 'a', members: 1, standing: 'none' }] }),
    list_files: () => ({
      files: [
        { file_name: 'a b', size: 1, sha1: '', piece_count: 1, seeders: 0 },
        { file_name: "it's", size: 1, sha1: '', piece_count: 1, seeders: 0 },
        ...ODD_NAMES.map((file_name) => ({ file_name, size: 1, sha1: '', piece_count: 1, seeders: 0 })),
      ],
    }),
  });
  symlinkSync(MT, join(folder, 'mt'));
  mkdirSync(join(folder, 'docs'));
  writeFileSync(join(folder, 'docs', 'report.pdf'), '');
  const bin = join(process.execPath, '..');
  env = {
    HOME: folder,
    TERM: 'xterm',
    LANG: 'C.UTF-8',
    MT_SOCKET: server.socketPath,
    PATH: [folder, bin, process.env.PATH].join(delimiter),
  };
  for (const shell of ['bash', 'zsh', 'fish']) {
    writeFileSync(join(folder, `mt.${shell}`), (await mt(['completion', shell])).stdout);
  }
  mkdirSync(join(folder, 'functions'));
  symlinkSync(join(folder, 'mt.zsh'), join(folder, 'functions', '_mt'));
});
test.after(async () => {
  await server.stop();
  rmSync(folder, { recursive: true, force: true });
});

function missing(shell: string): string | null {
  return spawnSync(shell, ['--version']).status === 0 ? null : `${shell} is not installed`;
}

/** What the daemon has to say is asked again: an answer that takes longer than a person would wait is left out. */
async function offers(complete: () => Promise<string | string[]>, expected: string): Promise<void> {
  await until(`${expected} is offered`, async () => String(await complete()) === expected);
}

testOrSkip(test, 'bash completes commands, flags, actions, groups and files', missing('bash'), async () => {
  const complete = async (...words: string[]) => {
    const script = `. "$0"; COMP_WORDS=(mt "$@"); COMP_CWORD=$#; _mt; printf '%s|' "\${COMPREPLY[@]}"`;
    return text(spawn('bash', ['-c', script, join(folder, 'mt.bash'), ...words], { env }).stdout);
  };
  assert.is(await complete('list_g'), 'list_groups|');
  assert.is(await complete('limits', '--d'), '--down|');
  assert.is(await complete('server', '--dom'), '--domain|');
  assert.is(await complete('server', 'status', '--dom'), '|');
  await offers(() => complete('server', 'ba'), 'backup|');
  await offers(() => complete('list_files', ''), 'laboratory|');
  await offers(() => complete('list_seeders', 'laboratory', 'a'), 'a\\ b|');
  await offers(() => complete('list_seeders', 'laboratory', 'a\\ '), 'a\\ b|');
  await offers(() => complete('list_seeders', 'laboratory', 'g'), 'gpj\\\\u202e.exe|');
  await offers(() => complete('list_seeders', 'laboratory', '--', '-'), '-draft|');
});

testOrSkip(
  test,
  'bash at a terminal quotes the names that it completes',
  missing('bash') ?? missing('script'),
  async () => {
    const cases = {
      'my\\ n': 'my\\ notes\\ \\$1.txt',
      '"my n': '"my notes \\$1.txt"',
      "'it": "'it'\\''s'",
      'x:y': 'x:y\\=z',
    };
    for (const [typed, completed] of Object.entries(cases)) {
      await completes('bash --rcfile .bashrc', `mt get laboratory ${typed}`, `mt get laboratory ${completed} `);
    }
  },
);

testOrSkip(test, 'fish completes commands, flags, groups, files and local paths', missing('fish'), async () => {
  const complete = async (line: string) => {
    const child = spawn('fish', ['--no-config', '-c', 'source mt.fish; complete -C $argv[1]', line], {
      env,
      cwd: folder,
    });
    const shown = await text(child.stdout);
    return shown.split('\n').filter(Boolean);
  };
  const commands = await complete('mt list_g');
  assert.is(commands.length, 1);
  assert.match(commands[0]!, /^list_groups\t\w/);
  assert.match((await complete('mt limits --d')).join(), '--down');
  assert.match((await complete('mt server start --dom')).join(), '--domain');
  assert.equal(await complete('mt server status --dom'), []);
  await offers(() => complete('mt list_files lab'), 'laboratory');
  await offers(() => complete('mt list_seeders laboratory i'), "it's");
  await offers(() => complete('mt list_seeders laboratory my\\ n'), 'my notes $1.txt');
  await offers(() => complete('mt list_seeders laboratory g'), 'gpj\\u202e.exe');
  assert.equal(await complete('mt upload_file docs/re'), ['docs/report.pdf']);
});

/**
 * Types a line and Tab into a shell at a terminal of its own, and waits for the completed line.
 * @param isPackaged loads zsh's script from `$fpath`, as the Debian package does, and presses Tab only once.
 */
async function completes(shell: string, typed: string, completed: string, { isPackaged = false } = {}): Promise<void> {
  const compinit = 'autoload -U compinit; compinit -u -D';
  const load = isPackaged ? `fpath=($PWD/functions $fpath); ${compinit}` : `${compinit}; . ./mt.zsh`;
  writeFileSync(join(folder, '.zshrc'), `PS1="%% "; unsetopt beep; ${load}\n`);
  writeFileSync(join(folder, '.bashrc'), 'PS1="% "; . ./mt.bash\n');
  const child = spawn('script', ['-qefc', `exec ${shell} -i`, '/dev/null'], {
    env: { ...env, ZDOTDIR: folder, TERM: 'dumb', COLUMNS: '200' },
    cwd: folder,
  });
  let shown = '';
  let pressAgain: NodeJS.Timeout | undefined;
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    shown += chunk;
  });
  try {
    await until('the shell asks', () => shown.includes('% '));
    child.stdin.write(`${typed}\t`);
    if (!isPackaged) pressAgain = setInterval(() => child.stdin.write('\t'), 3_000);
    await until(`${typed} becomes ${completed}`, () => shown.replaceAll(/[^ -~]/g, '').includes(completed)).catch(
      (error: Error) => {
        throw new Error(`${error.message}: ${JSON.stringify(shown)}`);
      },
    );
  } finally {
    clearInterval(pressAgain);
    child.stdin.end('\x03exit\n');
    const timer = setTimeout(() => child.kill('SIGKILL'), 3_000);
    await new Promise((resolve) => child.on('close', resolve));
    clearTimeout(timer);
  }
}

testOrSkip(
  test,
  'zsh completes commands, flags, groups, files and local paths',
  missing('zsh') ?? missing('script'),
  async () => {
    await completes('zsh', 'mt list_gr', 'mt list_groups ');
    await completes('zsh', 'mt limits --do', 'mt limits --down');
    await completes('zsh', 'mt daemon stop --a', 'mt daemon stop --at-login');
    await completes('zsh', 'mt list_files lab', 'mt list_files laboratory');
    await completes('zsh', 'mt list_seeders laboratory a', 'mt list_seeders laboratory a\\ b');
    await completes('zsh', 'mt get laboratory my\\ n', 'mt get laboratory my\\ notes\\ \\$1.txt');
    await completes('zsh', 'mt upload_file docs/re', 'mt upload_file docs/report.pdf');
  },
);

for (const [name, shell] of Object.entries({ bash: 'bash --rcfile .bashrc', zsh: 'zsh' })) {
  testOrSkip(test, `${name} completes the path that a flag takes`, missing(name) ?? missing('script'), async () => {
    for (const flag of ['--backup ', '--config='])
      await completes(shell, `mt server start ${flag}docs/re`, `mt server start ${flag}docs/report.pdf`);
  });
}

testOrSkip(test, 'zsh completes at the first Tab with a packaged script', missing('zsh') ?? missing('script'), () =>
  completes('zsh', 'mt list_gr', 'mt list_groups ', { isPackaged: true }),
);

test.run();
