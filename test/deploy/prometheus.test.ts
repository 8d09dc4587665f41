// The Prometheus of docs/deploy/compose.yaml watches a real server, with the rules' own intervals and delays.
import { chmodSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { testOrSkip } from '../harness/skip.ts';
import { until } from '../harness/until.ts';
import { Compose, prepareCompose } from './compose.ts';
import { foundTeam, inSandbox } from './container.ts';
import { SLOWLY } from './tools.ts';

const SELECTOR = /\b(up|mt_\w+|nodejs_\w+)\b(\{[^}]*\})?/g;
/** They depend on the machine that runs the test. */
const MACHINE_ALERTS = 'MtOverloaded|MtTrackerDiskSlow|MtTrackerDiskLow';

interface Rule {
  readonly name: string;
  readonly query: string;
  readonly health: string;
}

class Prometheus {
  readonly #address: string;

  constructor(address: string) {
    this.#address = address;
  }

  /** Returns the labels of each series in the result. */
  async query(query: string): Promise<object[]> {
    const { result } = await this.#get<{ result: { metric: object }[] }>(`query?${new URLSearchParams({ query })}`);
    return result.map(({ metric }) => metric);
  }

  async untilHolds(query: string): Promise<void> {
    await until(query, async () => (await this.query(query).catch(() => [])).length > 0, SLOWLY);
  }

  async rules(): Promise<Rule[]> {
    return (await this.#get<{ groups: { rules: Rule[] }[] }>('rules')).groups.flatMap(({ rules }) => rules);
  }

  /** Returns the rules' selectors that match no series, sorted. */
  async emptySelectors(): Promise<string[]> {
    const empty: string[] = [];
    for (const selector of (await this.rules()).flatMap(({ query }) => query.match(SELECTOR)!))
      if ((await this.query(selector)).length === 0) empty.push(selector);
    return empty.sort();
  }

  async #get<T>(path: string): Promise<T> {
    const response = await fetch(`http://${this.#address}:9090/api/v1/${path}`);
    return ((await response.json()) as { data: T }).data;
  }
}

const test = suite('deploy: Prometheus');

testOrSkip(
  test,
  'every rule has data, a healthy server has no alert, and a broken backup and a stopped server each fire one',
  prepareCompose(),
  inSandbox(async (sandbox) => {
    const compose = await Compose.create(sandbox);
    const server = compose.service('server');
    await compose.run('up', '-d');
    await foundTeam(server);
    await server.exec('mt-trackerd', 'users', 'operator', 'ann');
    await server.exec('mt-trackerd', 'limits', '--second-factor=required');
    await server.untilLogged('a backup was made and verified');

    await compose.run('--profile=monitoring', 'up', '-d');
    const prometheus = new Prometheus(compose.service('prometheus').addressIn(compose.inside));
    await prometheus.untilHolds('sum(up) == 4');
    for (const { name, query } of await prometheus.rules())
      if (!name.match(MACHINE_ALERTS)) assert.equal(await prometheus.query(query), [], name);

    // A new group makes a backup due.
    chmodSync(compose.backupDir, 0o500);
    await server.mt('create_group', 'sales');
    await prometheus.untilHolds('ALERTS{alertname="MtBackupFailed", alertstate="firing"}');
    assert.equal(await prometheus.emptySelectors(), [
      'mt_gateway_certificate_expiry_seconds',
      'mt_server_earlier_backup',
    ]);

    await compose.run('stop', 'server');
    await prometheus.untilHolds('ALERTS{alertname="MtDown", alertstate="firing"}');

    // The gateway has a certificate only when it serves HTTPS itself.
    await compose.run(
      'run',
      '-d',
      '--use-aliases',
      'server',
      'mt',
      'server',
      'start',
      '--foreground',
      '--no-plain-http',
    );
    await prometheus.untilHolds('mt_gateway_certificate_expiry_seconds > time()');
    assert.equal(
      (await prometheus.rules()).filter(({ health }) => health !== 'ok'),
      [],
    );
  }),
);

test.run();
