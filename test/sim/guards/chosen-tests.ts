// Preloaded into a test file: runs only the tests whose titles contain a line of MT_TITLES, and exits at the first
// failure. uvu has no filter, so this module stands in for it.
import { writeSync } from 'node:fs';
import { registerHooks } from 'node:module';
import * as uvu from 'uvu';

const titles = process.env.MT_TITLES!.split('\n');

registerHooks({ resolve: (name, context, next) => next(name === 'uvu' ? import.meta.url : name, context) });

export function suite(name: string, state?: uvu.Context): uvu.Test {
  return new Proxy(uvu.suite(name, state), {
    apply(test, _self, [title, body]: Parameters<uvu.Test>) {
      if (!titles.some((part) => title.includes(part))) return;
      test(title, async (context) => {
        try {
          await body(context);
        } catch (error) {
          writeSync(1, `\nits test FAILED: ${error}\n`);
          // uvu's listener would warn of the early exit.
          process.removeAllListeners('exit').exit(1);
        }
      });
    },
  });
}
