// What the pages assume: a server at files.example.org, Ann's group lab, its folder on some laptops, and so on.
import { makeS3Certificate, S3_BUCKET, S3_ENV, S3Server } from '../../harness/s3-server.ts';
import { addAddress } from '../../pictures/own-network.ts';
import type { Stage } from './stage.ts';

const DOMAIN = 'files.example.org';
/** RFC 5737. */
const PUBLIC_ADDRESS = '203.0.113.10';

export const FILES = { 'Team/plan.txt': 'We leave on Monday.\n', 'Team/report.pdf': 1_240_000 };

/**
 * Starts a server whose certificate curl and rclone trust. Ann is its operator.
 * @param host what the programs use for the domain. No DNS server here resolves the domain itself, and only curl can do
 * without one.
 */
export async function startServer(stage: Stage, host = PUBLIC_ADDRESS): Promise<void> {
  const { key, cert } = await makeS3Certificate(host);
  stage.use(addAddress(PUBLIC_ADDRESS));
  stage.alias(DOMAIN, host);
  stage.write('server', { 'tls.key': key, 'tls.crt': cert, '.curlrc': `resolve = ${DOMAIN}:443:${PUBLIC_ADDRESS}\n` });
  stage.env.CURL_HOME = stage.computer('server').home;
  for (const name of ['CURL_CA_BUNDLE', 'SSL_CERT_FILE']) stage.env[name] = stage.computer('server').path('tls.crt');

  const addresses = `--url https://${DOMAIN} --listen 0.0.0.0:443 --tracker-listen ${PUBLIC_ADDRESS}:5353`;
  await stage.run('server', `mt server start ${addresses} --cert tls.crt --key tls.key`, 'mt join');
}

/** Returns the invitation code in a command's output. */
export function codeIn(output: string): string {
  return /mt1\w+…/.exec(output)![0];
}

/** Lets the users of these computers join with one invitation, into a new team group unless `group` is empty. */
export async function join(stage: Stage, group: string, ...computers: string[]): Promise<void> {
  if (group) await stage.run('server', `mt create_group ${group} --team`);
  const code = codeIn(await stage.run('server', `mt invite ${group} --uses 10`));
  for (const computer of computers) await stage.run(computer, `mt join ${code}`);
}

/** Syncs lab with ~/Team on these computers, and waits until the server and all of them have every file. */
export async function syncLab(stage: Stage, ...computers: string[]): Promise<void> {
  for (const computer of computers) await stage.run(computer, 'mt sync lab ~/Team --yes', 'mt wait lab --everyone');
}

/** Creates lab on a running server, and syncs FILES from the first of these computers to the others. */
export async function shareLab(stage: Stage, ...computers: string[]): Promise<void> {
  await join(stage, 'lab', ...computers);
  stage.write(computers[0]!, FILES);
  await syncLab(stage, ...computers);
}

export async function startTeam(stage: Stage, ...computers: string[]): Promise<void> {
  await startServer(stage);
  await shareLab(stage, ...computers);
}

/** Starts the bucket `s3:https://s3.example.org/lab`, and writes its `keys.env` on the server. */
export async function startBucket(stage: Stage): Promise<void> {
  const s3 = stage.use(await S3Server.start());
  s3.isVersioned = true;
  stage.alias('https://s3.example.org/lab', `${s3.endpoint}/${S3_BUCKET}`);
  stage.write('server', { 'keys.env': S3_ENV });
}

/** Starts separate trackers on the computers tracker-1 and so on, and a daemon on each of these computers. */
export async function startTrackers(stage: Stage, count: number, ...computers: string[]): Promise<void> {
  const numbers = Array.from({ length: count }, (_, index) => index + 1);
  const addresses = numbers.map((number) => `192.0.2.${number}:5353`).join(' ');
  const key = stage.computer('tracker-1').path('cluster.key');
  const info = stage.computer('tracker-1').path('trackers.txt');
  await stage.run(
    'tracker-1',
    `printf '%s\\n' ${addresses} > ${info}`,
    `mt-trackerd init --cluster-key ${key} | grep '^key ' >> ${info}`,
  );

  const terminals = numbers.map((number) => {
    stage.use(addAddress(`192.0.2.${number}`));
    return stage.begin(`tracker-${number}`, `cp ${info} own.txt && mt-trackerd own.txt ${number} --cluster-key ${key}`);
  });
  for (const terminal of terminals) await terminal.shows(/ ready on /);

  for (const [index, computer] of computers.entries())
    await stage.run(computer, `cp ${info} .`, `mt daemon start 192.168.1.10:${18_000 + index} trackers.txt`);
}
