// A Linux desktop of a test's own: Xvfb, a private session bus, and Xfce's real panel and notification service.
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { findTool } from '../../codec/system/base/tools.ts';
import { until } from './until.ts';

const TOOLS = ['Xvfb', 'dbus-daemon', 'dbus-monitor', 'gdbus', 'xfce4-panel', 'xdotool'];
const WATCHER = 'org.kde.StatusNotifierWatcher';
/** No service directory, so the bus starts nothing by itself. */
const BUS_CONFIG = `<busconfig><type>session</type><listen>unix:dir=/nonexistent</listen>
<policy context="default"><allow send_destination="*" eavesdrop="true"/><allow eavesdrop="true"/><allow own="*"/></policy></busconfig>`;
/** One panel along the top, whose only item is the tray. */
const PANEL_CONFIG = `<channel name="xfce4-panel" version="1.0"><property name="configver" type="int" value="2"/>
<property name="panels" type="array"><value type="int" value="1"/><property name="panel-1" type="empty">
<property name="position" type="string" value="p=6;x=0;y=0"/><property name="position-locked" type="bool" value="true"/>
<property name="length" type="uint" value="100"/><property name="size" type="uint" value="32"/>
<property name="plugin-ids" type="array"><value type="int" value="1"/></property></property></property>
<property name="plugins" type="empty"><property name="plugin-1" type="string" value="systray"/></property></channel>`;

/** Tooltips are lower. */
const MENU_HEIGHT_MIN = 75;

interface XWindow {
  readonly id: string;
  readonly height: number;
}

const xfceService = (name: string): string | undefined => globSync(`/usr/lib/*/xfce4/*/${name}`)[0];

/** Why no desktop can run here; null: it can. */
export function desktopRefusal(): string | null {
  const missing =
    TOOLS.find((tool) => findTool(tool) === null) ?? (xfceService('xfce4-notifyd') ? null : 'xfce4-notifyd');
  return missing && `${missing} is not installed (bash .ci/tools)`;
}

export class Desktop {
  /** The variables that put a program on this desktop. */
  readonly env = { DISPLAY: '', DBUS_SESSION_BUS_ADDRESS: '' };
  readonly #home: string;
  readonly #children: ChildProcess[] = [];
  #panel: ChildProcess | null = null;
  #monitored = '';

  private constructor(home: string) {
    this.#home = home;
  }

  /** @param dir a private directory with a short path, such as a world's. */
  static async start(dir: string, { hasPanel = true }: { hasPanel?: boolean } = {}): Promise<Desktop> {
    const desktop = new Desktop(join(dir, 'xfce'));
    try {
      await desktop.#startSession();
      if (hasPanel) await desktop.startPanel();
      return desktop;
    } catch (error) {
      await desktop.close();
      throw error;
    }
  }

  async startPanel(): Promise<void> {
    this.#panel = this.#spawn('xfce4-panel', '--disable-wm-check', '--sm-client-disable');
    await this.#untilOwned(WATCHER);
  }

  async stopPanel(): Promise<void> {
    await end(this.#panel!);
  }

  /** The text of every notification so far. */
  notices(): string[] {
    const calls = this.#monitored.matchAll(/member=Notify\n(?:.*\n){4} +string "([\s\S]*?)"\n +array/g);
    return [...calls].map(([, text]) => text!);
  }

  /** The bus names of the icons in the panel. */
  async icons(): Promise<string[]> {
    const get = ['org.freedesktop.DBus.Properties.Get', WATCHER, 'RegisteredStatusNotifierItems'];
    const listed = await this.#call(WATCHER, '/StatusNotifierWatcher', ...get);
    return [...listed.matchAll(/'([^'/]+)/g)].map(([, name]) => name!).filter((name) => /^[:\w]/.test(name));
  }

  /** The labels of the first icon's menu, of which the first is the status. Empty without an icon. */
  async menu(): Promise<string[]> {
    const [icon] = await this.icons();
    if (icon === undefined) return [];
    const layout = await this.#call(icon, '/Menu', 'com.canonical.dbusmenu.GetLayout', '0', '1', '[]');
    return [...layout.matchAll(/'label': <(['"])(.*?)\1>/g)].map(([, , label]) => label!);
  }

  /** Clicks the icon with the mouse. @param program the one that draws the menu; by default the panel's tray. */
  openMenu(program = 'wrapper'): Promise<XWindow> {
    return until('the menu opens', async () => {
      await this.xdotool('mousemove', '14', '16', 'click', '1');
      const drawn = () => this.findWindow(program, MENU_HEIGHT_MIN);
      return await until('it is drawn', drawn, { timeoutMs: 5_000 }).catch(() => null);
    });
  }

  /** @param program a part of the class of a visible top-level window. */
  async findWindow(program: string, heightMin: number): Promise<XWindow | undefined> {
    const words = `search --onlyvisible --maxdepth 1 --class ${program} getwindowgeometry %@`.split(' ');
    const found = (await this.xdotool(...words).catch(() => '')).matchAll(/Window (\d+).*?Geometry: \d+x(\d+)/gs);
    return [...found]
      .map(([, id, height]) => ({ id: id!, height: Number(height) }))
      .find(({ height }) => height >= heightMin);
  }

  /** Chooses an item of the menu with the mouse and the keyboard. */
  async choose(label: string): Promise<void> {
    const labels = await until(`the menu has ${label}`, async () => {
      const now = await this.menu();
      return now.includes(label) && now;
    });
    await this.openMenu();
    await this.screenshot(label);
    await this.xdotool('key', 'End', ...labels.slice(labels.indexOf(label) + 1).map(() => 'Up'), 'Return');
  }

  xdotool(...words: string[]): Promise<string> {
    return this.#run('xdotool', ...words);
  }

  /** With SHOTS=DIR, saves the screen there. It needs ImageMagick. */
  async screenshot(name: string): Promise<void> {
    const { SHOTS } = process.env;
    if (SHOTS) await this.#run('import', '-pause', '1', '-window', 'root', join(SHOTS, `${name}.png`));
  }

  async close(): Promise<void> {
    for (const child of this.#children.splice(0).reverse()) await end(child);
  }

  async #startSession(): Promise<void> {
    const settings = join(this.#home, '.config/xfce4/xfconf/xfce-perchannel-xml');
    mkdirSync(settings, { recursive: true, mode: 0o700 });
    writeFileSync(join(settings, 'xfce4-panel.xml'), PANEL_CONFIG);
    writeFileSync(join(this.#home, 'bus.conf'), BUS_CONFIG);
    const screen = this.#spawn(
      'Xvfb',
      ...'-displayfd 1 -screen 0 1024x700x24 -nolisten tcp -noreset -extension GLX'.split(' '),
    );
    const bus = this.#spawn(
      'dbus-daemon',
      '--config-file=bus.conf',
      `--address=unix:path=${this.#home}/bus`,
      '--print-address',
    );
    const [display, address] = await Promise.all([screen, bus].map(firstLine));
    Object.assign(this.env, { DISPLAY: `:${display}`, DBUS_SESSION_BUS_ADDRESS: address });
    this.#spawn('dbus-monitor', 'member=Notify').stdout!.on('data', (text: string) => {
      this.#monitored += text;
    });
    this.#spawn(xfceService('xfconfd')!);
    await this.#untilOwned('org.xfce.Xfconf');
    this.#spawn(xfceService('xfce4-notifyd')!);
    await this.#untilOwned('org.freedesktop.Notifications');
    await until('the bus is monitored', () => this.#monitored.includes('NameLost'));
  }

  async #untilOwned(name: string): Promise<void> {
    await this.#run('gdbus', 'wait', '--session', '--timeout', '60', name);
  }

  #call(name: string, path: string, ...method: string[]): Promise<string> {
    return this.#run('gdbus', 'call', '--session', '--dest', name, '--object-path', path, '--method', ...method);
  }

  async #run(program: string, ...words: string[]): Promise<string> {
    return (await promisify(execFile)(program, words, { env: this.#ownEnv() })).stdout;
  }

  #spawn(program: string, ...words: string[]): ChildProcess {
    const child = spawn(program, words, { cwd: this.#home, env: this.#ownEnv(), stdio: ['ignore', 'pipe', 'ignore'] });
    child.stdout.setEncoding('utf8');
    this.#children.push(child);
    return child;
  }

  #ownEnv(): NodeJS.ProcessEnv {
    const { PATH, MT_GATE_MARK } = process.env;
    const lean = { NO_AT_BRIDGE: '1', GIO_USE_VFS: 'local', GDK_GL: 'disable' };
    return { PATH, MT_GATE_MARK, LANG: 'C.UTF-8', HOME: this.#home, XDG_RUNTIME_DIR: this.#home, ...lean, ...this.env };
  }
}

async function firstLine(child: ChildProcess): Promise<string> {
  let text = '';
  child.stdout!.on('data', (more: string) => {
    text += more;
  });
  await until(`${child.spawnfile} is ready`, () => text.includes('\n'));
  return text.trim();
}

async function end(child: ChildProcess): Promise<void> {
  if (child.kill()) await once(child, 'exit');
}
