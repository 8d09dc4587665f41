#!/usr/bin/env node
// The container image's health check: `mt-healthcheck [PORT]`. The program must answer /healthz on that monitoring
// port. Under `mt server`, the tracker and the gateway must run too. The store does not count, since a proxy may drop
// an unhealthy container. It runs all day, so it loads no bundle and no HTTP client.
'use strict';

const { readdirSync, readFileSync } = require('node:fs');
const { connect } = require('node:net');
const { join } = require('node:path');

const PORT_DEFAULT = 9464;
/** Below the timeout in the Dockerfile, so that the reason is printed. */
const RESPONSE_MS_MAX = 4000;
const REQUIRED_PROGRAMS = ['tracker', 'gateway'];
/** The errors of a socket that a killed supervisor has left, or that an exiting one has just removed. */
const NO_SUPERVISOR = ['ECONNREFUSED', 'ENOENT'];

async function main() {
  await requireAlive(Number(process.argv[2] ?? PORT_DEFAULT));

  for (const path of supervisorSockets()) {
    const status = await firstLineFrom({ path }, '').then(JSON.parse, (error) => {
      if (!NO_SUPERVISOR.includes(error.code)) throw error;
    });
    if (!status || !isSupervisorHere(status.pid)) continue;

    const down = status.programs.find(({ name, state }) => REQUIRED_PROGRAMS.includes(name) && state !== 'running');
    if (down) throw new Error(`the ${down.name} does not run. See: mt server status`);

    // To the supervisor, a frozen gateway still runs. Only a monitoring port of its own reveals that.
    const { MT_GATEWAY_METRICS_PORT: gatewayPort, MT_TRACKERD_METRICS_PORT: trackerPort } = process.env;
    if (Number(gatewayPort) > 0 && gatewayPort !== trackerPort) await requireAlive(Number(gatewayPort));
  }
}

async function requireAlive(port) {
  // On Linux, a connection to a wildcard address goes to loopback.
  const monitor = { host: process.env.MT_METRICS_HOST || '127.0.0.1', port };
  const statusLine = await firstLineFrom(monitor, 'GET /healthz HTTP/1.0\r\nHost: localhost\r\n\r\n');
  if (statusLine.split(' ')[1] !== '200') throw new Error(`/healthz has answered ${statusLine}`);
}

/** Lists the sockets of cli/server/socket.ts. A container that runs a single program has none. */
function supervisorSockets() {
  try {
    const directory = join(process.env.XDG_STATE_HOME, 'mini-torrent', 'server');
    return readdirSync(directory)
      .filter((name) => name.endsWith('.sock'))
      .map((name) => join(directory, name));
  } catch {
    return [];
  }
}

/** Reports whether the supervisor runs in this container, and not in another one that shares the volume. */
function isSupervisorHere(pid) {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').includes('supervisor');
  } catch {
    return false;
  }
}

function firstLineFrom(address, request) {
  return new Promise((resolve, reject) => {
    const socket = connect({ ...address, timeout: RESPONSE_MS_MAX }).setEncoding('utf8');
    let received = '';
    socket.on('data', (text) => {
      received += text;
      if (!received.includes('\n')) return;
      resolve(received.split('\n')[0]);
      socket.destroy();
    });
    socket.on('error', reject).on('timeout', () => socket.destroy());
    socket.on('close', () => reject(new Error(`${address.path ?? `port ${address.port}`} does not answer`)));
    socket.write(request);
  });
}

main().catch((error) => {
  process.stderr.write(`Unhealthy: ${error.message}\n`);
  process.exitCode = 1;
});
