// The icon and the notifications on Linux, over the session bus: StatusNotifierItem and org.freedesktop.Notifications.
// The thread ends when the bus fails, and status-icon.ts starts another.
import { parentPort, workerData } from 'node:worker_threads';
import { defineInterface, type Message, type PropertyDefinition, sessionBus } from 'dbus-native';
import { escapeForNotification } from '../../../codec/text/notification-markup.ts';
import { DbusMenu } from './dbus-menu.ts';
import type { FromIcon, IconView, ToIcon } from './messages.ts';
import { drawArgb } from './shapes.ts';

const TITLE = 'mini-torrent';
const WATCHER = 'org.kde.StatusNotifierWatcher';
const NOTIFICATIONS = 'org.freedesktop.Notifications';
const MENU_PATH = '/Menu';
/** The panel chooses one, and scales it. */
const SIZES = [22, 48];
const CALL_MS_MAX = 25_000;

const start = workerData as { view: IconView; busAddress: string };
let { view } = start;
/** Our notifications that are still open, by the service's id. */
const openNotifications = new Set<unknown>();

const post = (message: FromIcon): void => parentPort!.postMessage(message);
const openPage = (): void => post({ type: 'action', action: { kind: 'open_page' } });
const property = (type: string, get: () => unknown): PropertyDefinition => ({ type, access: 'read', get });

const bus = sessionBus({ busAddress: start.busAddress, timeout: CALL_MS_MAX });
const menu = new DbusMenu((action) => post({ type: 'action', action }));
const item = defineInterface({
  name: 'org.kde.StatusNotifierItem',
  properties: {
    Id: property('s', () => TITLE),
    Title: property('s', () => TITLE),
    Category: property('s', () => 'ApplicationStatus'),
    Status: property('s', () => 'Active'),
    IconName: property('s', () => ''),
    IconPixmap: property('a(iiay)', () => SIZES.map((size) => [size, size, drawArgb(view.shape, size)])),
    ToolTip: property('(sa(iiay)ss)', () => ['', [], TITLE, view.text]),
    ItemIsMenu: property('b', () => true),
    Menu: property('o', () => MENU_PATH),
  },
  methods: { Activate: { in: { x: 'i', y: 'i' }, handler: openPage } },
  signals: { NewIcon: {}, NewToolTip: {} },
});

// In a worker, process.exit ends only the thread.
bus.connection.on('close', () => process.exit()).on('message', onSignal);
void run();

async function run(): Promise<void> {
  await bus.export('/StatusNotifierItem', item);
  await bus.export(MENU_PATH, menu.definition);
  menu.show(view.menu);
  parentPort!.on('message', onMessage);
  // At login the panel may start after us, and it forgets its icons when it restarts.
  await bus.addMatch(`type='signal',sender='org.freedesktop.DBus',member='NameOwnerChanged',arg0='${WATCHER}'`);
  await bus.addMatch(`type='signal',interface='${WATCHER}',member='StatusNotifierHostRegistered'`);
  await bus.addMatch(`type='signal',sender='${NOTIFICATIONS}',interface='${NOTIFICATIONS}'`);
  await register();
}

function onMessage(message: ToIcon): void {
  if (message.type === 'close') process.exit();
  else if (message.type === 'notify') void notify(message.id, message.text);
  else {
    view = message.view;
    menu.show(view.menu);
    item.emit.NewIcon!();
    item.emit.NewToolTip!();
  }
}

function onSignal({ member, body = [] }: Message): void {
  if (member === 'NameOwnerChanged' || member === 'StatusNotifierHostRegistered') void register();
  else if (member === 'ActionInvoked' && openNotifications.has(body[0])) openPage();
  else if (member === 'NotificationClosed') openNotifications.delete(body[0]);
}

async function register(): Promise<void> {
  const call = { destination: WATCHER, interface: WATCHER, path: '/StatusNotifierWatcher' };
  const answer = await bus
    .invoke<unknown>({ ...call, member: 'RegisterStatusNotifierItem', signature: 's', body: [bus.name] })
    .catch(() => false);
  post({ type: 'shown', isShown: answer !== false });
}

async function notify(id: number, text: string): Promise<void> {
  const call = { destination: NOTIFICATIONS, interface: NOTIFICATIONS, path: '/org/freedesktop/Notifications' };
  // Program, id to replace, icon, summary, text, actions, hints, timeout (the default).
  const body = [TITLE, 0, '', TITLE, escapeForNotification(text), ['default', 'Open mini-torrent'], [], -1];
  const given = await bus
    .invoke<number>({ ...call, member: 'Notify', signature: 'susssasa{sv}i', body })
    .catch(() => null);
  if (given !== null) openNotifications.add(given);
  post({ type: 'notified', id, isDelivered: given !== null });
}
