// An operator for tests and simulators that are not about the role itself.
import type { Applied, CommandType, Payloads } from '../../../cluster/state/log/types.ts';
import { ok, type StateWorld, secretHashOf } from './world.ts';

/** Runs a command as the operator `ops`, after a fresh code. The first call creates that account. */
export function asOperator<T extends CommandType>(world: StateWorld, type: T, payload: Payloads[T]): Applied {
  if (!world.state.users.has('ops')) addOperator(world);
  const { version, lastStep } = world.state.factors.authenticatorOf(world.state.users.get('ops')!)!;
  ok(world.run('ops', 'operator_confirm', { code: { kind: 'app', version, match: lastStep + 1 } }));
  return world.run('ops', type, payload);
}

/** Creates the operator `ops`. Registration must still be open. */
export function addOperator(world: StateWorld): void {
  const password_version = world.people('ops').state.users.get('ops')!.password.version;
  const recovery_hashes = Array.from({ length: 10 }, (_, index) => secretHashOf(`recovery ${index}`));
  ok(world.run('ops', 'second_factor_on', { password_version, secret: secretHashOf('app'), step: 1, recovery_hashes }));
  ok(world.runCluster('set_operator', { user_id: 'ops', on: true }));
}
