// A flat menu as the interface com.canonical.dbusmenu, from which a panel draws it.
import { type DefinedInterface, defineInterface, Variant } from 'dbus-native';
import type { MenuAction, MenuItem } from './messages.ts';

const ROOT_ID = 0;

type Properties = [name: string, value: Variant][];

export class DbusMenu {
  readonly definition: DefinedInterface;
  /** An id always means the same item, so a click on a menu that has just changed cannot run another action. */
  #items = new Map<number, MenuItem>();
  #lastId = ROOT_ID;
  #revision = 0;

  constructor(onAction: (action: MenuAction) => void) {
    const onEvent = (id: number, event: string): void => {
      const action = this.#items.get(id)?.action;
      if (action && event === 'clicked') onAction(action);
    };

    this.definition = defineInterface({
      name: 'com.canonical.dbusmenu',
      properties: {
        Version: { type: 'u', access: 'read', value: 3 },
        Status: { type: 's', access: 'read', value: 'normal' },
        TextDirection: { type: 's', access: 'read', value: 'ltr' },
      },
      signals: { LayoutUpdated: { args: { revision: 'u', parent: 'i' } } },
      methods: {
        GetLayout: {
          in: { id: 'i', depth: 'i', names: 'as' },
          out: { revision: 'u', layout: '(ia{sv}av)' },
          handler: ({ id }: { id: number }) => ({ revision: this.#revision, layout: this.#layoutOf(id) }),
        },
        GetGroupProperties: {
          in: { ids: 'ai', names: 'as' },
          out: { properties: 'a(ia{sv})' },
          handler: ({ ids }: { ids: number[] }) =>
            (ids.length > 0 ? ids : [...this.#items.keys()]).map((id) => [id, this.#propertiesOf(id)]),
        },
        Event: {
          in: { id: 'i', event: 's', data: 'v', timestamp: 'u' },
          handler: ({ id, event }: { id: number; event: string }) => onEvent(id, event),
        },
        // Xfce sends its clicks this way.
        EventGroup: {
          in: { events: 'a(isvu)' },
          out: { unknownIds: 'ai' },
          handler: ({ events }: { events: [number, string][] }) => {
            for (const [id, event] of events) onEvent(id, event);
            return [];
          },
        },
        AboutToShow: { in: { id: 'i' }, out: { needsUpdate: 'b' }, handler: () => false },
        AboutToShowGroup: {
          in: { ids: 'ai' },
          out: { updatedIds: 'ai', unknownIds: 'ai' },
          handler: () => ({ updatedIds: [], unknownIds: [] }),
        },
      },
    });
  }

  /** Replaces the menu's items. Call it after `definition` is exported. */
  show(items: readonly MenuItem[]): void {
    const known = new Map([...this.#items].map(([id, item]) => [JSON.stringify(item), id]));
    this.#items = new Map(items.map((item) => [(item && known.get(JSON.stringify(item))) ?? ++this.#lastId, item]));
    this.definition.emit.LayoutUpdated!(++this.#revision, ROOT_ID);
  }

  #layoutOf(id: number): [id: number, Properties, children: Variant[]] {
    const children = id === ROOT_ID ? [...this.#items.keys()] : [];
    return [id, this.#propertiesOf(id), children.map((child) => new Variant('(ia{sv}av)', this.#layoutOf(child)))];
  }

  #propertiesOf(id: number): Properties {
    if (id === ROOT_ID) return [['children-display', new Variant('s', 'submenu')]];
    const item = this.#items.get(id);
    if (!item) return [['type', new Variant('s', 'separator')]];
    return [
      // A single underscore marks the access key.
      ['label', new Variant('s', item.label.replaceAll('_', '__'))],
      ['enabled', new Variant('b', item.action !== undefined)],
    ];
  }
}
