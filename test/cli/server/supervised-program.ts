// The smallest program that `mt server` could supervise. program.test.ts starts it.
import { pino } from 'pino';
import { stopOnSignal } from '../../../codec/service/lifecycle.ts';
import { reportToSupervisor, withoutWatchdog } from '../../../codec/service/supervised.ts';

stopOnSignal(
  pino({ level: 'silent' }),
  async () => {},
  () => process.exit(1),
);
// A long step, which lasts until SIGCONT.
process.on('SIGHUP', () => withoutWatchdog(() => process.kill(process.pid, 'SIGSTOP')));
reportToSupervisor({ ready: true });
