// Runs docs/deploy/compose.yaml. An override file changes only the images, and cuts the containers off the internet.
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { chownSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { findTool } from '../../codec/system/base/tools.ts';
import { baseImage, IMAGE } from '../containers/engine.ts';
import { whyNo } from '../harness/gateway.ts';
import { Container, LABEL, NO_DNS, type Sandbox } from './container.ts';
import { DEPLOY, prepareEngine, run, TOOLS, whyNoTools } from './tools.ts';

export const DOMAIN = 'files.example.test';
/** The network that stands for the internet. Of the services, only Traefik is in it. */
export const OUTSIDE = { subnet: '198.51.100.0/24', host: '198.51.100.1', traefik: '198.51.100.200' } as const;

export function prepareCompose(): string | null {
  return whyNoTools('docker-compose', 'traefik') ?? whyNo('prometheus') ?? prepareEngine();
}

export class Compose {
  readonly backupDir: string;
  readonly inside: string;
  readonly outside: string;
  readonly #sandbox: Sandbox;

  private constructor(sandbox: Sandbox) {
    this.#sandbox = sandbox;
    this.backupDir = sandbox.directory('backup');
    this.inside = `${sandbox.id}_default`;
    this.outside = sandbox.network('outside', OUTSIDE.subnet);
  }

  static async create(sandbox: Sandbox): Promise<Compose> {
    const compose = new Compose(sandbox);
    chownSync(compose.backupDir, 1000, 1000);

    const traefik = await imageOf(sandbox, join(TOOLS, 'traefik'), []);
    const asPublished = ['RUN mkdir /prometheus && chown 65534 /prometheus', 'USER 65534'];
    const prometheus = await imageOf(sandbox, findTool('prometheus')!, asPublished);
    const isolated = `pull_policy: never, dns: [${NO_DNS}], labels: [${LABEL}], ports: !reset []`;
    const outside = `outside: { aliases: [${DOMAIN}], ipv4_address: ${OUTSIDE.traefik} }`;
    const override = `
      services:
        server: { ${isolated}, build: !reset null }
        traefik: { ${isolated}, image: "${traefik}", networks: { ${outside} } }
        prometheus: { ${isolated}, image: "${prometheus}" }
      networks:
        default: { internal: true, labels: [${LABEL}] }
        outside: { external: true, name: ${compose.outside} }
    `;
    writeFileSync(join(sandbox.dir, 'override.yaml'), override);

    // Without a resolver, Traefik orders no certificate.
    const variables = `
      MT_CERT_RESOLVER=
      MT_DOMAIN=${DOMAIN}
      MT_EMAIL=ann@example.test
      MT_BACKUP_DIR=${compose.backupDir}
      MT_IMAGE=${IMAGE}
    `;
    writeFileSync(join(sandbox.dir, '.env'), variables);
    return compose;
  }

  run(...args: string[]): Promise<string> {
    return this.runUnchanged('-f', join(this.#sandbox.dir, 'override.yaml'), ...args);
  }

  /** Runs Compose without the override file. */
  runUnchanged(...args: string[]): Promise<string> {
    const { id, dir } = this.#sandbox;
    const project = ['-p', id, '--env-file', join(dir, '.env'), '-f', join(DEPLOY, 'compose.yaml')];
    return run(join(TOOLS, 'docker-compose'), [...project, ...args]);
  }

  service(name: 'server' | 'traefik' | 'prometheus'): Container {
    return new Container(`${this.#sandbox.id}-${name}-1`);
  }
}

/** Wraps a program in an image, so that no registry is needed. Later runs reuse it. @returns its name. */
async function imageOf(sandbox: Sandbox, program: string, steps: readonly string[]): Promise<string> {
  const name = basename(program);
  const dockerfile = [`FROM ${baseImage()}`, `COPY ${name} /usr/bin/`, ...steps, `ENTRYPOINT ["${name}"]`].join('\n');
  const key = hash('sha256', dockerfile + hash('sha256', readFileSync(program)));
  const image = `localhost/mini-torrent-${name}:${key.slice(0, 16)}`;
  if (spawnSync('docker', ['image', 'inspect', image]).status === 0) return image;

  const context = sandbox.directory(name);
  copyFileSync(program, join(context, name));
  writeFileSync(join(context, 'Dockerfile'), dockerfile);
  await run('docker', ['build', '-q', '--network=none', '-t', image, context], { env: { DOCKER_BUILDKIT: '0' } });
  return image;
}
