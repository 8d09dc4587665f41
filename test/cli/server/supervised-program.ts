// The smallest program that `mt server` could supervise. program.test.ts starts it.
import { pino } from 'pino';
import { stopOnSignal } from '../../../codec/service/lifecycle.ts';
import { reportToSupervisor } from '../../../codec/service/supervised.ts';

stopOnSignal(
  pino({ level: 'silent' }),
  async () => {},
  () => process.exit(1),
);
reportToSupervisor({ ready: true });
