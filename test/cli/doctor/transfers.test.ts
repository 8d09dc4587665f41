// When `mt doctor` fails for a file that waits, and which command it names.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { DaemonRpc } from '../../../cli/client/folders.ts';
import type { PortCheck } from '../../../cli/doctor/checks.ts';
import { unreachableGatewayAdvice } from '../../../cli/doctor/gateway.ts';
import { checkTransfers } from '../../../cli/doctor/transfers.ts';
import { unreachableHoldersReason } from '../../../codec/causes/unreached.ts';
import { NoSeeders } from '../../../daemon/transfers/fetch/reasons.ts';
import { folderRow } from '../folder-row.ts';

const test = suite('doctor: transfers');
const UNREACHED = new NoSeeders('f', unreachableHoldersReason(['ann'])).reason;

async function findings(port: Partial<PortCheck>, reason = UNREACHED, online = ['ann']): Promise<string> {
  const answer = {
    folders: [folderRow({ troubles: [{ file: 'f', ...reason }] })],
    downloads: [],
    seeders: online.map((user_id) => ({ user_id, complete: true })),
  };
  const found = await checkTransfers((async () => answer) as DaemonRpc, port as PortCheck);
  return found.map(({ level, detail, advice }) => `${level}: ${detail}. ${advice}`).join('\n');
}

test('an online holder that cannot be reached is a failure, with a command for that kind of server', async () => {
  assert.match(await findings({ relays: 0, is_server: true }), /^broken: .*no relay.*mt server start --relay$/);
  assert.match(await findings({ relays: 0, is_server: false }), /^broken: .*mt trackerd --relay$/);
  assert.match(await findings({ relays: 1 }), /^broken: .*nor a relay has worked/);
});

test('an offline holder is no finding, and neither is a file whose name looks like that error', async () => {
  assert.is(await findings({ relays: 0 }, UNREACHED, []), '');
  assert.is(await findings({ relays: 0 }, new NoSeeders(unreachableHoldersReason(['ann']).message).reason), '');
});

test('a web server that refuses the tunnel is a warning', async () => {
  assert.match(
    await findings({ tunnel: { url: 'https://a', problem: 'HTTP 404' } }, { message: '' }),
    /^warning: HTTP 404/,
  );
});

test("a silent public address suggests NAT loopback only in the server's own network", () => {
  const url = 'https://files.example.org';
  for (const tracker of ['127.0.0.1:5353', '10.1.0.2:5353'])
    assert.match(unreachableGatewayAdvice(url, tracker), 'NAT loopback');
  for (const tracker of ['files.example.org:5353', null])
    assert.not.match(unreachableGatewayAdvice(url, tracker), 'NAT loopback');
  assert.not.match(unreachableGatewayAdvice('https://10.1.0.2:8443', '10.1.0.2:5353'), 'NAT loopback');
});

test.run();
