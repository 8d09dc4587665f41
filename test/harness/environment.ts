// The environment of the tests and the demo. It is built from an allow-list, so that no result depends on the caller's
// time zone, language, colours or proxy, and no program finds the caller's daemon, desktop or configuration.
import { accessSync, constants, realpathSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';

/** Tests compare the modes of files, and the daemon distrusts a directory that others may write. */
export const UMASK = 0o022;
/** The NODE_OPTIONS that imitate macOS. The path is quoted, because it may contain spaces. */
export const AS_MACOS = `--require=${JSON.stringify(join(import.meta.dirname, 'macos.cjs'))}`;

/** A path that needs no quoting, and leaves room below it for a socket, whose path may have 103 bytes. */
const SHORT_PLAIN_PATH = /^[\w/.-]{1,32}$/;

/** What a process needs to start, and to have its parent's date under libfaketime. */
const SYSTEM = 'PATH LD_.* DYLD_.* FAKETIME.* SystemRoot ComSpec PATHEXT TEMP TMP';
/** For the long tests that download packages or start containers. */
const TOOLS = 'npm_config_.* NODE_EXTRA_CA_CERTS SSL_CERT_.* DOCKER_.* TESTCONTAINERS_.*';
/** What a developer may set to control a test. */
const TEST_OPTIONS = `CASE CHAOS_SEEDS? FLIPS HISTORIES KEEP_PACKAGES LOG REQUESTS ROUNDS RUNS SAVES SCHEDULES SEEDS?
  SHOTS? UPDATE MT_AS_MACOS MT_BROWSER MT_BUDGETS MT_ENGINE_STATE MT_IMAGE MT_KEEP MT_NODE_ARGS MT_ONE_LOOPBACK
  MT_DEPLOY_TOOLS MT_REQUIRE_ENGINE MT_S3_TOOLS MT_TEST_.* MT_TRACKERD MT_VERBOSE`;

/** Returns the environment of a test file, whose home is the given empty directory. */
export function testEnvironment(home: string): NodeJS.ProcessEnv {
  const caller = process.env;
  const temporary = temporaryRoot();
  return {
    // These tools keep the caller's settings, although the home and the proxy variables are gone.
    DOCKER_CONFIG: join(homedir(), '.docker'),
    npm_config_https_proxy: caller.https_proxy ?? caller.HTTPS_PROXY,
    ...inherit(SYSTEM, TOOLS, TEST_OPTIONS),
    // npm exports this setting even when it is empty.
    npm_config_noproxy: caller.npm_config_noproxy || caller.no_proxy || caller.NO_PROXY,
    ...homeVariables(home),
    TMPDIR: temporary,
    TZ: 'UTC',
    LANG: process.platform === 'darwin' ? 'en_US.UTF-8' : 'C.UTF-8',
    NODE_OPTIONS: caller.MT_AS_MACOS === '1' ? AS_MACOS : undefined,
    // Saves half a second of CPU for each test file. One user could not write into another's directory.
    NODE_COMPILE_CACHE: join(temporary, `mt-compile-cache-${process.getuid?.() ?? 0}`),
  };
}

/** Returns the environment of a program that a test or the demo starts. */
export function programEnvironment(home: string): NodeJS.ProcessEnv {
  return { ...inherit(SYSTEM, 'TZ LANG NODE_COMPILE_CACHE MT_GATE_MARK'), ...homeVariables(home) };
}

/** Returns the real path of the caller's temporary directory if that is usable, and otherwise that of /tmp. */
export function temporaryRoot(): string {
  if (process.platform === 'win32') return tmpdir();
  const writable = [tmpdir(), '/tmp'].filter(isWritable).map((path) => realpathSync(path));
  const usable = writable.find((path) => SHORT_PLAIN_PATH.test(path));
  if (usable) return usable;
  console.error(
    '/tmp is not writable, so set TMPDIR to a directory whose path has at most 32 characters and no space.',
  );
  return process.exit(1);
}

/** Returns this process's variables that the lists name. Each list has patterns, separated by white space. */
function inherit(...lists: string[]): NodeJS.ProcessEnv {
  // Windows and npm ignore the case of a name.
  const allowed = new RegExp(`^(${lists.join(' ').split(/\s+/).join('|')})$`, 'i');
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => allowed.test(name)));
}

function homeVariables(home: string): NodeJS.ProcessEnv {
  return process.platform === 'win32' ? { HOME: home, LOCALAPPDATA: home } : { HOME: home };
}

function isWritable(directory: string): boolean {
  try {
    accessSync(directory, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
