// Links: a visitor of a real gateway reads only what the link's maker saw, no hidden name, and no deleted file.
import { hash as digest } from 'node:crypto';
import { DAY_MS } from '../../../../codec/time.ts';
import { isWithin } from '../world/disks.ts';
import { IN_GROUP } from '../world/group.ts';
import type { World } from '../world/world.ts';
import { FILE_STEPS } from './files.ts';
import { SHARE_STEPS } from './shares.ts';
import { BRIEF_MS, type StepKinds, step, withOne } from './step-kind.ts';

export interface MadeLink {
  readonly id: string;
  readonly url: string;
  readonly root: string;
  /** For a plain link: the hash of each file that the group had when it was made. */
  readonly files: ReadonlyMap<string, string> | null;
  /** For a plain link: the hash of each item that the group had then, by its name. */
  readonly items?: ReadonlyMap<string, string>;
  showsHidden: boolean;
}

export const LINK_STEPS: StepKinds = {
  write_hidden: {
    ...FILE_STEPS.write!,
    feature: 'links',
    weight: 3,
    draw: ({ me, random, n }) =>
      withOne(random, me.folders, ({ path }) => ({ path: `${path}/${random.pick(['.env', 'd/.env', 'd/.h/a'])}`, n })),
  },

  publish_hidden: {
    ...SHARE_STEPS.publish_item!,
    feature: 'links',
    weight: 1,
    draw: ({ n }) => ({ path: 'src/i/.env', n }),
  },

  link: step({
    feature: 'links',
    weight: 4,
    keepsFiles: true,
    draw: ({ world, random }) =>
      withOne(random, world.group.tree().keys(), (path) => ({
        name: path.includes('/') && random.chance(0.7) ? path.split('/')[0]! : '/',
        newest: random.chance(0.3),
        hidden: random.chance(0.2),
      })),
    async run(world, me, { name, newest, hidden }) {
      const { group } = world;
      await world.startGateway();
      await group.read();
      const stamp = group.stamp();
      const mode = newest ? 'newest' : 'fixed';
      const made = await world.run(me, 'create_link', {
        ...IN_GROUP,
        path: name,
        mode,
        hidden: hidden === true,
        yes: true,
      });
      await group.read();
      if (!made || !world.wasAtRest || group.stamp() !== stamp || group.tree().has(name)) return;
      const root = name === '/' ? '' : name;
      const link = {
        id: made.link_id,
        url: made.url,
        root,
        files: newest ? null : group.tree(),
        items: new Map(newest ? [] : itemsOf(world)),
        showsHidden: !!hidden,
      };
      world.links.push(link);
      await visit(world, link);
    },
  }),

  /** Links a file's newest version, renames the file, and lets the link expire and return in between. */
  link_followed: step({
    feature: 'links',
    weight: 2,
    draw: ({ world, random, n }) =>
      withOne(random, world.group.files.keys(), (name) => ({ name, to: `moved${n}`, expires: random.chance(0.5) })),
    async run(world, me, { name, to, expires }) {
      const { group } = world;
      const gateway = await world.startGateway();
      await group.read();
      const hash = group.tree().get(name);
      if (!hash || !world.wasAtRest) return;
      const terms = { ...IN_GROUP, path: name, mode: 'newest', life_ms: expires ? 1 : DAY_MS } as const;
      const made = await world.run(me, 'create_link', { ...terms, yes: true });
      if (!made || !(await world.run(world.eve, 'move_entry', { ...IN_GROUP, path: name, to }))) return;
      if (expires && (await gateway.read(made.download_url, BRIEF_MS)))
        world.report('leaked', `the expired link to ${name} shows it`);

      await world.run(me, 'extend_link', { ...IN_GROUP, link_id: made.link_id, life_ms: 2 * DAY_MS });
      const bytes = await gateway.read(made.download_url, BRIEF_MS);
      const { links } = await world.eve.call('list_links', IN_GROUP);
      await group.read();
      if (group.tree().has(name) || group.tree().get(to) !== hash) return;
      if (links.find(({ link_id }) => link_id === made.link_id)?.path !== to)
        world.report('wrong-answer', `the link to ${name} has not followed it to ${to}`);
      if (bytes && digest('sha1', bytes) !== hash) world.report('leaked', `the link to ${name} shows another file`);
    },
  }),

  /** Links a file's newest version, and renames the file to a hidden name. */
  link_then_hide: step({
    feature: 'links',
    weight: 1.5,
    draw: ({ world, random, n }) => withOne(random, world.group.files.keys(), (name) => ({ name, to: `.hidden${n}` })),
    async run(world, me, { name, to }) {
      const gateway = await world.startGateway();
      const made = await world.run(me, 'create_link', { ...IN_GROUP, path: name, mode: 'newest' });
      if (!made || !(await world.run(world.eve, 'move_entry', { ...IN_GROUP, path: name, to }))) return;

      const { links } = await world.eve.call('list_links', IN_GROUP);
      const link = links.find(({ link_id }) => link_id === made.link_id);
      if (link?.path !== to) return;
      if (await gateway.read(made.download_url, BRIEF_MS)) world.report('leaked', `the link to ${name} shows ${to}`);
      const suspended = await world.run(me, 'list_suspended_links', {});
      if (suspended && !suspended.links.some(({ link_id }) => link_id === made.link_id))
        world.report('wrong-answer', `${me.name} is not told that the link to ${name} is suspended`);
    },
  }),

  link_hidden: step({
    feature: 'links',
    weight: 1,
    keepsFiles: true,
    draw: ({ world, random }) => withOne(random, world.links.keys(), (index) => ({ index })),
    async run(world, _me, { index }) {
      const link = world.links[index];
      if (!link) return;
      const hidden = !link.showsHidden;
      const isSet = await world.run(world.eve, 'set_link_hidden', { ...IN_GROUP, link_id: link.id, hidden });
      if (isSet) link.showsHidden = hidden;
      else world.links.splice(index, 1);
    },
  }),

  visit: step({
    feature: 'links',
    weight: 6,
    isOffline: true,
    draw: ({ world }) => world.links.length > 0 && {},
    async run(world) {
      for (const link of world.links.slice(-3)) await visit(world, link);
    },
  }),
};

/** Reads a link's pages, its archive and the address of every path that the group has had, and checks them. */
async function visit(world: World, link: MadeLink): Promise<void> {
  const { group, disks } = world;
  const gateway = await world.startGateway();
  const prefix = link.root && `${link.root}/`;
  const bytesUrl = link.url.replace('/s/', '/d/');
  await group.read();
  const stamp = group.stamp();
  const allowed = await allowedFiles(world, link);

  const { files, pages } = await gateway.visit(link.url, BRIEF_MS);
  const listed = new Set(files.keys());
  for (const path of new Set([...group.names, ...group.tree().keys(), ...(link.files?.keys() ?? [])])) {
    const name = path.slice(prefix.length);
    const isGuess = path.startsWith(prefix) && !listed.has(name);
    const bytes = isGuess && (await gateway.read(`${bytesUrl}/${name}`, BRIEF_MS));
    if (bytes && !bytes.toString('latin1', 0, 2).startsWith('PK')) files.set(name, bytes);
  }
  const zip = (await gateway.read(bytesUrl, BRIEF_MS))?.toString('latin1') ?? '';
  await group.read();
  world.trace.push(`    the link to ${link.root || '/'} shows: ${[...files.keys()].join(' ')}`);

  const leaked = (what: string) => world.report('leaked', `the link to ${link.root || '/'} shows ${what}`);
  for (const name of [...files.keys(), ...pages.keys()]) if (isHidden(link, name)) leaked(`the hidden ${name}`);
  if (!link.showsHidden && /\/\.(env|h\/)/.test(zip)) leaked('a hidden name in its archive');
  if (group.stamp() !== stamp || !world.wasAtRest) return;

  for (const [name, bytes] of files) {
    const hash = bytes && digest('sha1', bytes);
    if (!allowed.has(name)) leaked(name);
    else if (hash && hash !== allowed.get(name)) leaked(`${disks.nameOf(hash)} as ${name}`);
  }
  const numbers = new Set([...allowed.values()].map((hash) => disks.contents.get(hash)?.n));
  for (const [text, n] of zip.matchAll(/content (\d+)(?=\n)/g)) if (!numbers.has(+n!)) leaked(`${text} in its archive`);

  const hasAllPages = ![...pages.values()].includes(null) && !pages.get('')!.includes('This link is old');
  const tree = group.tree();
  for (const [name, hash] of hasAllPages ? allowed : [])
    if (!listed.has(name) && tree.get(prefix + name) === hash && !(await isInPurgedItem(world, link, prefix + name)))
      world.report('wrong-answer', `the link to ${link.root || '/'} does not list ${name}`);
}

function itemsOf({ group, disks }: World): [name: string, hash: string][] {
  return [...group.files].flatMap(([name, { sha1 }]) => (disks.items.has(sha1) ? [[name, sha1]] : []));
}

/** A plain link leaves out an item whose linked version was purged, even if a later version has the same file. */
async function isInPurgedItem({ group }: World, link: MadeLink, path: string): Promise<boolean> {
  const item = [...(link.items ?? [])].find(([name]) => isWithin(path, name));
  return item !== undefined && !(await group.versionsOf(item[0])).some(({ sha1 }) => sha1 === item[1]);
}

/** Returns the hash of each file that a visitor may read, by its path below the link. */
async function allowedFiles({ group, disks }: World, link: MadeLink): Promise<Map<string, string>> {
  // A file that has moved has taken its versions along.
  const alive = new Set<string>();
  for (const name of link.files ? group.files.keys() : []) {
    for (const { sha1 } of await group.versionsOf(name))
      for (const hash of disks.items.get(sha1)?.values() ?? [sha1]) alive.add(hash);
  }
  const isTaken = (path: string) =>
    [...group.files.keys()].some((name) => isWithin(path, name) || isWithin(name, path));

  const allowed = new Map<string, string>();
  for (const [path, hash] of link.files ?? group.tree()) {
    const name = link.root ? path.slice(link.root.length + 1) : path;
    const isInside = path !== link.root && isWithin(path, link.root);
    if (isInside && !isHidden(link, name) && (isTaken(path) || alive.has(hash))) allowed.set(name, hash);
  }
  return allowed;
}

function isHidden({ showsHidden }: MadeLink, name: string): boolean {
  return !showsHidden && name.split('/').some((part) => part.startsWith('.'));
}
