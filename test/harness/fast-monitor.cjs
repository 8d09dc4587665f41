// Preloaded into the page's background process. Each pause between two polls takes 0.1 s, and moves the process's clock
// on by its full length. So a minute is six polls, however busy the machine is. The polls are counted in MT_TEST_POLLS.
const { appendFileSync } = require('node:fs');
const timers = require('node:timers/promises');

const POLL_MS = 10_000;

if (process.argv.includes('--always')) {
  const { setTimeout: sleep } = timers;
  const { now } = Date;
  let clockMs = null;
  Date.now = () => clockMs ?? now();
  timers.setTimeout = async (ms, ...rest) => {
    if (ms !== POLL_MS) return sleep(ms, ...rest);
    clockMs = Date.now() + ms;
    if (process.env.MT_TEST_POLLS) appendFileSync(process.env.MT_TEST_POLLS, '.');
    return sleep(100, ...rest);
  };
}
