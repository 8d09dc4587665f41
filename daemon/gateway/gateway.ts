// The composition root of the gateway: the only part of the product that faces browsers on other computers. SECURITY.md
// has its promises.
//
//   http/ ──▶ access/ ──▶ trackers            a browser's session or a link's pass: the trackers decide every request
//     ├─────▶ reader ──▶ peers/ ──▶ holders   downloads
//     └─────▶ spool/ ◀── peers/ ◀── members   uploads, until another computer has them
//
// dav/ serves WebDAV with the same parts as http/.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { certificateProblems } from '../../codec/auth/certificate-problems.ts';
import { isLoopback } from '../../codec/auth/tracker-info.ts';
import { GATEWAY_PEER_PORT_DEFAULT } from '../../codec/control/gateway-options.ts';
import { formatAddress } from '../../codec/ids.ts';
import { onServerClosed } from '../../codec/service/closed-server.ts';
import { IS_SUPERVISED, reportToSupervisor } from '../../codec/service/supervised.ts';
import { ownServerDir } from '../../codec/system/base/default-paths.ts';
import type { PackageDirectory } from '../../codec/system/packages/package-directory.ts';
import { loadIdentity } from '../base/process/data-dir.ts';
import { readTrackerInfo, trackerAddressesOf } from '../base/process/tracker-info-file.ts';
import { TrackerClient } from '../network/trackers/client.ts';
import { ClusterTrust } from '../network/trackers/trust.ts';
import { SettingsTable } from '../storage/database/settings-table.ts';
import { LocalCopies } from '../storage/local-content/copies.ts';
import { requestProof } from '../transfers/proof/requester.ts';
import { Reader } from '../transfers/reader/reader.ts';
import { SliceCache } from '../transfers/reader/slice-cache.ts';
import { Thumbnails } from '../transfers/reader/thumbnails.ts';
import { Browsers } from './access/browsers.ts';
import { Links } from './access/links.ts';
import { listenForBrowsers } from './acme/https-port.ts';
import { Renewer } from './acme/renewer.ts';
import { DavRoutes } from './dav/routes.ts';
import { dropStagedCopies } from './dav/staged-files.ts';
import type { RouteContext } from './http/context.ts';
import { DownloadReports } from './http/download-reports.ts';
import { Downloads } from './http/downloads.ts';
import { makeRouter } from './http/routes.ts';
import { HttpServer } from './http/server.ts';
import { ThumbnailRoutes } from './http/thumbnails.ts';
import { Tunnel } from './http/tunnel.ts';
import { PeerPort } from './peers/peer-port.ts';
import { Presence } from './peers/presence.ts';
import { TrackerList } from './peers/tracker-list.ts';
import type { GatewayArguments } from './process/arguments.ts';
import { type Certificate, certificateFor, hostNamedBy } from './process/certificate.ts';
import { CertificateReloader } from './process/certificate-reloader.ts';
import { gatewayFiles, openDataDir } from './process/data-dir.ts';
import { publicHostOf } from './process/public-host.ts';
import { emptyAfterPurges } from './process/purges.ts';
import { announceGateway, keepKeyRecorded } from './process/record-url.ts';
import { SelfSignedCertificate } from './process/self-signed.ts';
import { Drain } from './spool/drain.ts';
import { Spool } from './spool/spool.ts';
import { recordStranded, type StrandedUpload } from './spool/stranded.ts';
import { sweepStaged } from './spool/sweep.ts';

/**
 * The gateway reports readiness once links can be made and it has tried to get its certificate, or after this timeout.
 */
const ANNOUNCE_MS_MAX = 8_000;

export interface RunningGateway extends Pick<RouteContext, 'url' | 'presence' | 'spool' | 'downloads' | 'browsers'> {
  readonly port: number;
  /** Instructions for the administrator if the gateway could not bind port 443. */
  readonly notice: string | undefined;
  /** Returns the certificate in use, or null for plain HTTP. */
  certificate(): Certificate | null;
  /**
   * Resolves once the gateway's URL is recorded at the trackers and its certificate is issued, or these have failed for
   * now.
   */
  readonly announced: Promise<unknown>;
  readonly server: HttpServer;
  readonly drain: Drain;
  reloadCertificate(): void;
  close(): Promise<void>;
}

/**
 * Starts the gateway. Resolves once it listens, even if no tracker is reachable.
 * @param page the page's files, for a gateway that does not run from the build.
 * @throws MtError DATA_DIR_LOCKED, ADDRESS_IN_USE, PERMISSION …
 */
export async function startGateway(
  args: GatewayArguments,
  packages: PackageDirectory | null,
  log: Logger,
  page?: Map<string, () => Buffer>,
): Promise<RunningGateway> {
  const trackerInfo = readTrackerInfo(args.trackerInfoFile);
  const files = gatewayFiles(args.dataDir);
  const dataDir = openDataDir(args.dataDir);
  const identity = await loadIdentity(files.identity);
  reportToSupervisor({ own_key: identity.fingerprint });
  const host = await publicHostOf(args, trackerInfo.addresses);
  const renewer = args.acme && new Renewer(args.acme, args.dataDir, log);
  const selfSigned = new SelfSignedCertificate({ directory: args.dataDir, host });
  let certificate = args.isPlainHttp ? null : (renewer?.certificate ?? (await certificateFor(args, selfSigned)));
  const name = certificate && args.url === null ? hostNamedBy(certificate, host) : host;
  const warnAbout = ({ parsed }: Certificate): void => {
    for (const problem of certificateProblems(parsed, name, Date.now()))
      log.warn(`browsers will refuse the certificate: it ${problem}`);
  };
  if (certificate) warnAbout(certificate);

  const settings = new SettingsTable(dataDir.db);
  const trackers = {
    trust: new ClusterTrust(settings, trackerInfo.keyFingerprints, false),
    settings,
    ...trackerAddressesOf(args.trackerInfoFile, trackerInfo),
  };
  const client = new TrackerClient({ ...trackers, identity });
  const spool = new Spool({ db: dataDir.db, directory: files.spool, sizeBytesMax: args.spoolBytes, log });
  const peers = new PeerPort({
    client,
    trust: trackers.trust,
    copies: new LocalCopies([spool]),
    log,
    // Nobody else is meant to reach a gateway whose address is loopback.
    listen: args.peerListen ?? (isLoopback(host) ? { host, port: 0 } : null),
    keptPort: {
      get: () => settings.get('port') ?? GATEWAY_PEER_PORT_DEFAULT,
      set: (port) => settings.set('port', port),
    },
  });
  await peers.open();
  const presence = new Presence({ client, trackerList: new TrackerList(client, settings), peers, log });
  void spool.synced.follow(presence);
  const onStranded = (uploads: readonly StrandedUpload[]) => recordStranded(args.dataDir, uploads);
  const drain = new Drain({ spool, client, peers, presence, requestProof, log, onStranded });
  presence.emptiedIndex = () => Math.min(settings.get('purge_index') ?? 0, drain.purgeIndex ?? Number.MAX_SAFE_INTEGER);
  const cache = new SliceCache({ directory: files.cache, sizeBytesMax: args.cacheBytes, log });
  const reader = new Reader(cache);
  const reports = new DownloadReports(client, log);
  const downloads = new Downloads(reader, spool, reports);
  const decoding = new Thumbnails(reader, log);
  const thumbnails = new ThumbnailRoutes(decoding, downloads);
  const browsers = new Browsers({ client, trackers, peers, log });
  const links = new Links({ client, peers, log });

  const server = new HttpServer({ certificate, proxies: args.proxies, isForProxiesOnly: args.isPlainHttp, log });
  const listening = await listenForBrowsers(server, args);
  const { port, notice } = listening;
  const url = args.url ?? new URL(`${certificate ? 'https' : 'http'}://${formatAddress({ host: name, port })}`).origin;
  const parts = { url, browsers, links, downloads, thumbnails, packages, spool, peers, presence, client, log };
  const router = makeRouter(parts, (context) => new DavRoutes(context, dataDir.db), page);
  server.serve(url, router);

  if (IS_SUPERVISED) server.serveTunnel(new Tunnel(ownServerDir(process.env)));

  const unfollow = onServerClosed(() => server.disconnectAll());
  const closing = new AbortController();
  const setCertificate = (renewed: Certificate): void => {
    server.setCertificate(renewed);
    certificate = renewed;
    warnAbout(renewed);
  };
  void renewer?.run({ ...listening, setCertificate, setChallenge: (pem) => server.setChallenge(pem) }, closing.signal);
  const reloader =
    args.tls && new CertificateReloader(certificate!, { files: args.tls, host: name, log, setCertificate });
  void reloader?.run(closing.signal);
  const isSelfSigned = certificate !== null && !args.tls && !args.acme;
  if (isSelfSigned) void selfSigned.run({ log, setCertificate, report: reportToSupervisor }, closing.signal);
  const sweeping = sweepStaged(spool, client, log, closing.signal);
  const dropCopies = () => dropStagedCopies(spool.staging);
  void emptyAfterPurges({ cache, dropCopies, presence, settings, log }, closing.signal);
  const recording = { url, fingerprint: identity.fingerprint, args, presence, signal: closing.signal };
  void keepKeyRecorded(recording);
  const announcing = announceGateway(recording).then((isKnown) => isKnown && log.info({ url }, 'links lead here'));
  return {
    ...parts,
    port,
    notice,
    server,
    drain,
    certificate: () => certificate,
    announced: Promise.race([
      Promise.all([announcing, renewer?.firstAttempt]),
      sleep(ANNOUNCE_MS_MAX, null, { ref: false }),
    ]),
    reloadCertificate: () => reloader?.reload({ isForced: true }),
    close: async () => {
      closing.abort();
      unfollow();
      server.close();
      reader.close();
      decoding.close();
      presence.close();
      await reports.close();
      await Promise.all([drain.close(), sweeping, browsers.close(), peers.close(), client.close()]);
      // The next start would empty the cache, and no purge reaches it until then.
      await Promise.all([spool.close(), cache.drop(() => true)]);
      dataDir.close();
    },
  };
}
