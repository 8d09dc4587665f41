// Preloaded into a service, whose main thread's work it counts. SIGUSR2 prints the counts since the last signal.
const fs = require('node:fs');
const Database = require('better-sqlite3');

const counts = { fileCalls: 0, listedNames: 0, statements: 0, rows: 0, boundBytes: 0 };

/** Calls `count` with each result of a method, and its arguments. */
function observe(target, name, count) {
  target[name] = new Proxy(target[name], {
    apply(original, self, args) {
      const result = Reflect.apply(original, self, args);
      if (result instanceof Promise) result.then(count, () => {});
      else count(result, args);
      return result;
    },
  });
}

function countFileCall(result) {
  counts.fileCalls++;
  if (Array.isArray(result)) counts.listedNames += result.length;
}

for (const name of ['open', 'stat', 'lstat', 'readdir', 'mkdir', 'rename', 'rmdir', 'unlink']) {
  observe(fs, `${name}Sync`, countFileCall);
  observe(fs.promises, name, countFileCall);
}

const statements = Object.getPrototypeOf(new Database(':memory:').prepare('SELECT 1'));
for (const name of ['run', 'get', 'all', 'iterate']) {
  observe(statements, name, (result, args) => {
    counts.statements++;
    if (name === 'all') counts.rows += result.length;
    if (name === 'run') counts.rows += result.changes;
    const values = args.flatMap((arg) => (arg?.constructor === Object ? Object.values(arg) : arg));
    for (const value of values) counts.boundBytes += value?.length ?? 0;
  });
}
observe(Object.getPrototypeOf(new Database(':memory:').prepare('SELECT 1').iterate()), 'next', () => counts.rows++);

process.on('SIGUSR2', () => {
  process.stderr.write(`counted work: ${JSON.stringify(counts)}\n`);
  for (const kind of Object.keys(counts)) counts[kind] = 0;
});
