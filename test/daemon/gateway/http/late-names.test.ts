// Which uploads get a name that their visitor types afterwards. A list stands for the trackers.
import { suite } from 'uvu';
import { LateNames } from '../../../../daemon/gateway/http/late-names.ts';
import { safety } from '../../../harness/safety.ts';

const test = suite('late names');

test('a name reaches the uploads of its key and link, also one that ends later, and no others', async () => {
  const named: string[] = [];
  const command = async (_method: string, params: { log_indexes: number[]; visitor_name: string }) =>
    named.push(`${params.visitor_name} ${params.log_indexes}`);
  const names = new LateNames({ command } as never);
  const through = (link_id: string) => ({ link: { link_id } }) as never;
  await names.add(through('a'), 'ida', { logIndex: 1, name: undefined });
  await names.add(through('a'), 'other', { logIndex: 2, name: undefined });
  await names.add(through('b'), 'ida', { logIndex: 3, name: undefined });
  safety.is(await names.set(through('a'), 'ida', 'Ida'), 1);
  await names.add(through('a'), 'ida', { logIndex: 4, name: undefined });
  await names.add(through('a'), 'ida', { logIndex: 5, name: 'Ida' });
  safety.equal(named, ['Ida 1', 'Ida 4']);
});

test.run();
