// Files that compress, for `bench -- sites`: generated from a seed, or taken from node_modules.
import { hash } from 'node:crypto';
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { constants, zstdCompressSync } from 'node:zlib';
import Database from 'better-sqlite3';
import { BLOCK_SIZE, SMALL_FILE_BYTES_MAX } from '../../codec/limits.ts';
import { fc } from '../harness/fast-check.ts';
import { SEED } from '../harness/seed.ts';
import type { Files } from '../harness/site-delivery.ts';

const MODULES = join(import.meta.dirname, '../../node_modules');
const CITIES = ['Lisbon', 'Oslo', 'Nairobi', 'Osaka', 'Lima', 'Toronto', 'Perth', 'Graz', 'Pune', 'Austin', 'Tartu'];
const STATES = ['delivered', 'delivered', 'delivered', 'shipped', 'open', 'returned'];
const PRODUCT_COUNT = 400;

/** Yields a shop's orders without end: rising ids and times, and random customers, products and quantities. */
function* orders(): Generator<Record<string, string | number>> {
  const words = fc.sample(fc.lorem({ maxCount: 4 }), { seed: SEED, numRuns: PRODUCT_COUNT });
  let atMs = Date.UTC(2026, 0, 1);
  for (let id = 1_000_000; ; id++) {
    const random = hash('sha256', `${SEED} ${id}`, 'buffer');
    const customer = random.readUInt16BE(0) % 5_000;
    const product = random.readUInt16BE(2) % PRODUCT_COUNT;
    const quantity = 1 + (random[4]! % 12);
    atMs += 1_000 * random[5]!;
    yield {
      id,
      time: new Date(atMs).toISOString(),
      customer: `customer${customer}@example.com`,
      city: CITIES[customer % CITIES.length]!,
      product: words[product]!,
      quantity,
      total: ((quantity * (199 + 37 * product)) / 100).toFixed(2),
      state: STATES[random[6]! % STATES.length]!,
    };
  }
}

function textOf(sizeBytes: number, lineOf: (order: Record<string, string | number>) => string): string {
  let text = '';
  for (const order of orders()) {
    if (text.length >= sizeBytes) break;
    text += `${lineOf(order)}\n`;
  }
  return text;
}

export function csvFile(sizeBytes: number): Files {
  return new Map([['orders.csv', Buffer.from(textOf(sizeBytes, (order) => Object.values(order).join()))]]);
}

/** Each element also has a random transaction id, as exports often do. */
export function xmlFile(sizeBytes: number): Files {
  const elements = textOf(sizeBytes, (order) => {
    const fields = Object.entries(order).map(([name, value]) => `<${name}>${value}</${name}>`);
    return `  <order transaction="${hash('md5', `${SEED} ${order.id}`)}">${fields.join('')}</order>`;
  });
  return new Map([['orders.xml', Buffer.from(`<orders>\n${elements}</orders>\n`)]]);
}

/** Returns a SQLite database with one table and two indexes. */
export function databaseFile(rowCount: number): Files {
  const db = new Database(':memory:');
  db.exec(`
    CREATE TABLE orders (id INTEGER PRIMARY KEY, time, customer, city, product, quantity, total REAL, state);
    CREATE INDEX by_customer ON orders (customer);
    CREATE INDEX by_product ON orders (product, time);`);
  const insert = db.prepare('INSERT INTO orders VALUES (?, ?, ?, ?, ?, ?, ?, ?)');
  for (const order of orders().take(rowCount)) insert.run(Object.values(order));
  const content = db.serialize();
  db.close();
  return new Map([['orders.sqlite', content]]);
}

/** Returns distinct small source files, spread evenly over node_modules. They are delivered into one directory. */
export function sourceFiles(count: number): Files {
  const paths = globSync('**/*.{js,ts,c,h}', { cwd: MODULES }).sort();
  const byHash = new Map<string, Buffer>();
  for (let index = 0; index < count; index++) {
    const path = join(MODULES, paths[Math.floor((index * paths.length) / count)]!);
    const stats = statSync(path);
    if (!stats.isFile() || stats.size === 0 || stats.size > SMALL_FILE_BYTES_MAX) continue;
    const content = readFileSync(path);
    byHash.set(hash('sha1', content), content);
  }
  return new Map([...byHash.values()].map((content, index) => [`source-${1_000 + index}.js`, content]));
}

/** Returns the size of the files in whole blocks at zstd's level 1. The daemon's frames are no larger than those. */
export function zstdSizeOf(files: Files): number {
  const all = Buffer.concat([...files.values()]);
  const params = { [constants.ZSTD_c_compressionLevel]: 1 };
  let sizeBytes = 0;
  for (let at = 0; at < all.length; at += BLOCK_SIZE)
    sizeBytes += zstdCompressSync(all.subarray(at, at + BLOCK_SIZE), { params }).length;
  return sizeBytes;
}
