// Entry point of `mt gateway`: parses the command line, starts the gateway (gateway.ts), and stops it on a signal.

import { isWildcard } from '../../codec/auth/tracker-info.ts';
import type { GatewayAnswer } from '../../codec/control/gateway-answers.ts';
import { exitOnUncaught, exitWith, stopOnSignal } from '../../codec/service/lifecycle.ts';
import { createLog } from '../../codec/service/log.ts';
import { notifySystemd } from '../../codec/service/notify.ts';
import { reportToSupervisor } from '../../codec/service/supervised.ts';
import { followAddressChanges } from '../../codec/system/network/interfaces.ts';
import { PackageDirectory, requireIntactPackages } from '../../codec/system/packages/package-directory.ts';
import { returnMemoryWhenIdle } from '../../codec/system/process/idle-memory.ts';
import { printAnswer } from '../../codec/system/process/output.ts';
import { onReloadSignal } from '../../codec/system/process/signals.ts';
import { endStartUp } from '../../codec/system/process/start-up.ts';
import packageJson from '../../package.json' with { type: 'json' };
import { resumeChecks } from '../base/system/ticks.ts';
import { keepHeapSmall } from '../base/system/v8-flags.ts';
import { type RunningGateway, startGateway } from './gateway.ts';
import { monitorGateway } from './metrics.ts';
import { type GatewayArguments, parseArguments } from './process/arguments.ts';
import { setAtLogin } from './process/at-login.ts';
import { withTermsAgreement } from './process/terms.ts';
import { describeStranded, runStranded } from './stranded-command.ts';

/**
 * The gateway's arguments. The launchers leave `gateway` before them, so that the autostart entry can repeat the
 * command.
 */
const words = process.argv.slice(3);

async function main(): Promise<void> {
  const args = parseArguments(words, process.env);
  if (args.stranded) {
    const { scope } = args.stranded;
    const rows = await runStranded(args.dataDir, args.stranded);
    const answer = scope === 'spooled' ? { spooled: rows } : { stranded: rows };
    return printAnswer(`${args.json ? jsonOf(answer) : describeStranded(rows, scope)}\n`);
  }
  const packages = args.packages && new PackageDirectory(args.packages.path);
  if (args.packages?.isTyped && args.atLogin !== false) await requireIntactPackages(packages!);
  if (args.atLogin === null) return await run(await withTermsAgreement(args), packages);
  const text = setAtLogin(await withTermsAgreement(args), process.env);
  printAnswer(`${args.json ? jsonOf({ at_login: args.atLogin }) : text}\n`);
}

async function run(args: GatewayArguments, packages: PackageDirectory | null): Promise<void> {
  returnMemoryWhenIdle();
  followAddressChanges(resumeChecks);
  const log = createLog(args.logLevel, {});
  const fatal = exitOnUncaught(log, 'the gateway cannot go on');
  const gateway = await startGateway(args, packages, log);
  endStartUp();
  keepHeapSmall();
  const monitor =
    args.metricsPort === null ? null : await monitorGateway(args.metricsPort, packageJson.version, gateway);
  stopOnSignal(log, () => Promise.all([monitor?.close(), gateway.close()]), fatal);
  onReloadSignal(() => gateway.reloadCertificate());
  if (monitor) log.info({ host: monitor.host, port: monitor.port }, 'metrics are served');
  await gateway.announced;
  const finds_address = args.url === null && !args.tls && (args.listen === null || isWildcard(args.listen.host));
  reportToSupervisor({ data_dir: args.dataDir, finds_address, version: packageJson.version });
  process.stdout.write(`${readyText(args, gateway)}\n`);
  await notifySystemd(log, 'READY=1');
}

function readyText({ json, acme }: GatewayArguments, { url, port, notice, certificate }: RunningGateway): string {
  const fingerprint = certificate()?.fingerprint;
  if (json) return jsonOf({ url, fingerprint, ...(acme && { port, notice }) });
  // Nobody needs to compare a certificate that a CA has signed.
  const more = acme ? notice : fingerprint && `The SHA-256 fingerprint of its certificate: ${fingerprint}`;
  return `mt gateway ready on ${url}${more ? `\n${more}` : ''}`;
}

function jsonOf(answer: GatewayAnswer): string {
  return JSON.stringify(answer);
}

main().catch((error: unknown) => exitWith(error, 'mt gateway', words.includes('--json') ? process.stdout : null));
