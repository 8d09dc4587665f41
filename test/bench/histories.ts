// The histories of versions.ts. Each is drawn from a seed, and changes one directory in place, version by version.
import { execFileSync } from 'node:child_process';
import { createCipheriv, hash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { crc32, deflateRawSync } from 'node:zlib';

const MB = 1e6;
const MIB = 2 ** 20;
const LETTERS = 'eeeetttaaaooiinnsshrrdlcumwfgypbvk';

/** The random draws of one history. */
export class Draws {
  readonly #seed: string;
  readonly #words: string[];
  #state: number;
  #noiseCount = 0;

  constructor(seed: string) {
    this.#seed = seed;
    this.#state = crc32(seed) || 1;
    const word = () => this.many(2 + this.below(8), () => LETTERS[this.below(LETTERS.length)]).join('');
    this.#words = this.many(8_000, word);
  }

  /** Marsaglia's xorshift32. */
  below(count: number): number {
    this.#state ^= this.#state << 13;
    this.#state ^= this.#state >>> 17;
    this.#state ^= this.#state << 5;
    return (this.#state >>> 0) % Math.ceil(count);
  }

  many<T>(count: number, draw: () => T): T[] {
    return Array.from({ length: Math.ceil(count) }, draw);
  }

  /** Draws items until their lengths add up to `size`. */
  upTo(size: number, draw: () => string): string[] {
    const items: string[] = [];
    for (let total = 0; total < size; total += items.at(-1)!.length) items.push(draw());
    return items;
  }

  /** Returns words of which a few are frequent, as in a language. */
  prose(count: number): string {
    return this.many(count, () => this.#words[this.below(1 + this.below(1 + this.below(8_000)))]).join(' ');
  }

  /** Returns bytes that do not compress, like a JPEG's. */
  noise(size: number): Buffer {
    const key = hash('sha256', `${this.#seed} ${this.#noiseCount++}`, 'buffer');
    return createCipheriv('aes-256-ctr', key, Buffer.alloc(16)).update(Buffer.alloc(Math.ceil(size)));
  }

  /** Returns a source file of 0.3 to 40 kB, and of about 8 kB on average. */
  source(): string {
    const line = () => `${'  '.repeat(this.below(4))}${this.prose(2).replace(' ', '.')}(${this.prose(3)});\n`;
    return this.upTo(300 * 1.05 ** this.below(100), line).join('');
  }
}

export interface Stage {
  /** The directory that is synced and backed up. */
  readonly directory: string;
  /** An empty directory outside it. */
  readonly scratch: string;
  readonly draw: Draws;
  /** Multiplies the sizes. */
  readonly scale: number;
}

/** Yields once each version is on the disk. */
export type History = (stage: Stage) => Generator<void>;

function write(path: string, content: string | Buffer): void {
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.writeFileSync(path, content);
}

/** 32 MB of measurements, and 0.5 MB more on each of 19 days. */
function* csv({ directory, draw, scale }: Stage): Generator<void> {
  let atMs = Date.UTC(2026, 0, 1);
  const line = (): string => {
    atMs += 9_000 + draw.below(2_000);
    const values = [(18 + draw.below(900) / 100).toFixed(2), 40 + draw.below(200) / 10, 1_000 + draw.below(30)];
    return `${new Date(atMs).toISOString()},sensor-${draw.below(24)},${values},${draw.below(50) ? 'ok' : 'drift'}\n`;
  };
  for (let day = 0; day < 20; day++) {
    fs.appendFileSync(join(directory, 'log.csv'), draw.upTo((day === 0 ? 32 : 0.5) * MB * scale, line).join(''));
    yield;
  }
}

/** A database of 120,000 rows, of which each of nine later versions changes some at random. */
function* sqlite({ directory, draw, scale }: Stage, changedCount: number): Generator<void> {
  const rowCount = 120_000 * scale;
  const change = (work: (db: DatabaseSync) => void): void => {
    using db = new DatabaseSync(join(directory, 'samples.sqlite'));
    db.exec('PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY; BEGIN');
    work(db);
    db.exec('COMMIT');
  };
  change((db) => {
    db.exec(`CREATE TABLE samples (id INTEGER PRIMARY KEY, code TEXT, value REAL, changed INTEGER, notes TEXT);
      CREATE INDEX by_code ON samples (code)`);
    const insert = db.prepare('INSERT INTO samples VALUES (?, ?, ?, 0, ?)');
    for (let id = 0; id < rowCount; id++) insert.run(id, `S-${draw.below(1e8)}`, draw.below(1e6) / 1e3, draw.prose(40));
  });
  yield;
  for (let version = 1; version < 10; version++) {
    change((db) => {
      const update = db.prepare('UPDATE samples SET value = ?, changed = ?, notes = ? WHERE id = ?');
      draw.many(changedCount, () => update.run(draw.below(1e6) / 1e3, version, draw.prose(40), draw.below(rowCount)));
    });
    yield;
  }
}

/** An ext4 image with a tree of sources and 20 MB of media. Each version gains 20 files. */
function* image({ directory, scratch, draw, scale }: Stage, sizeMib: number, versionCount: number): Generator<void> {
  const path = join(directory, 'disk.img');
  const root = join(scratch, 'root');
  for (let index = 0; index < 1_000 * scale; index++) write(join(root, `${index % 30}/${index}.c`), draw.source());
  write(join(root, 'media.bin'), draw.noise(20 * MB * scale));
  const size = `${Math.max(16, Math.ceil(sizeMib * scale))}M`;
  execFileSync('mke2fs', ['-q', '-t', 'ext4', '-b', '4096', '-d', root, path, size], { stdio: 'pipe' });

  for (let day = 0; day < versionCount; day++) {
    const contents = [draw.noise(0.5 * MB * scale), ...draw.many(19, () => draw.source())];
    for (const [index, content] of contents.entries()) write(join(scratch, `${index}`), content);
    const input = [`mkdir day-${day}`, `cd day-${day}`, ...contents.map((_, index) => `write ${index} ${index}`)];
    execFileSync('debugfs', ['-w', '-f', '-', path], { cwd: scratch, input: input.join('\n'), stdio: 'pipe' });
    yield;
  }
}

/** 32 MB of records, with five more near the start of each of nine later versions. */
function* xml({ directory, draw, scale }: Stage): Generator<void> {
  const record = (): string =>
    `  <record id="${draw.below(1e9)}" year="${1950 + draw.below(76)}">\n    <title>${draw.prose(8)}</title>\n` +
    `    <author>${draw.prose(2)}</author>\n    <abstract>${draw.prose(60)}</abstract>\n  </record>\n`;
  const records = draw.upTo(32 * MB * scale, record);
  for (let version = 0; version < 10; version++) {
    write(join(directory, 'library.xml'), `<?xml version="1.0"?>\n<library>\n${records.join('')}</library>\n`);
    yield;
    records.splice(draw.below(200), 0, ...draw.many(5, record));
  }
}

/** 40 slides and 20 pictures. Each of ten saves changes two slides, and every third adds a picture. */
function* presentation({ directory, draw, scale }: Stage): Generator<void> {
  const paragraph = (): string => `<a:p><a:r><a:t>${draw.prose(9)}</a:t></a:r></a:p>`;
  const slide = (): Buffer => deflateRawSync(`<p:sld>${draw.upTo(9_000, paragraph).join('')}</p:sld>`);
  const picture = (): Buffer => draw.noise((200_000 + draw.below(900_000)) * scale);
  const slides = draw.many(40, slide);
  const pictures = draw.many(20, picture);
  for (let version = 0; version < 10; version++) {
    for (let count = 0; count < 2; count++) slides[draw.below(slides.length)] = slide();
    if (version % 3 === 2) pictures.push(picture());

    // The layout is that of a ZIP file: each member follows its header, and an index with their offsets ends it.
    const members = [...slides, ...pictures, Buffer.from(`<revision>${version}</revision>`)];
    const headerOf = (member: Buffer, index: number): string => `PK ppt/${index} ${crc32(member)} ${member.length}`;
    const body = members.flatMap((member, index) => [Buffer.from(headerOf(member, index)), member]);
    write(join(directory, 'talk.pptx'), Buffer.concat([...body, Buffer.from(members.map(headerOf).join())]));
    yield;
  }
}

/** Ten photos of 3 to 5 MB on each of two days. */
function* photos({ directory, draw, scale }: Stage): Generator<void> {
  for (let index = 0; index < 20; index++) {
    write(join(directory, `IMG_${index}.jpg`), draw.noise((3 * MB + draw.below(2 * MB)) * scale));
    if (index % 10 === 9) yield;
  }
}

/** Yields a tree of sources at five commits. Each later one edits one file in twenty, and adds one for each hundred. */
function* commits(draw: Draws, root: string, firstCount: number): Generator<void> {
  const pathOf = (index: number): string => join(root, `${index % 97}`, `${index}.c`);
  let count = 0;
  for (let version = 0; version < 5; version++) {
    const wanted = version === 0 ? firstCount : 1.01 * count;
    while (count < wanted) write(pathOf(count++), draw.source());
    for (let edits = 0; version > 0 && edits < count / 20; edits++) {
      const path = pathOf(draw.below(count));
      const lines = fs.readFileSync(path, 'utf8').split('\n');
      write(path, lines.toSpliced(draw.below(lines.length), 1, `// ${draw.prose(20)}`).join('\n'));
    }
    yield;
  }
}

/** The same commits of a smaller tree, as one uncompressed tar file. */
function* tar({ directory, scratch, draw, scale }: Stage): Generator<void> {
  for (const _ of commits(draw, scratch, 2_500 * scale)) {
    execFileSync('tar', ['--sort=name', '-cf', join(directory, 'tree.tar'), '-C', scratch, '.']);
    yield;
  }
}

/** A server's log that grows from nothing by 2 MB, twelve times. */
function* log({ directory, draw, scale }: Stage): Generator<void> {
  let atMs = Date.UTC(2026, 0, 1);
  const line = (): string => {
    atMs += draw.below(300);
    const request = `GET /${draw.prose(2).replace(' ', '/')} HTTP/1.1`;
    return `10.0.${draw.below(4)}.${draw.below(255)} [${new Date(atMs).toISOString()}] "${request}" 200 ${draw.below(9e4)}\n`;
  };
  for (let hour = 0; hour < 12; hour++) {
    fs.appendFileSync(join(directory, 'access.log'), draw.upTo(2 * MB * scale, line).join(''));
    yield;
  }
}

/** A model of 16 layers of 3 MB, in 32-bit floats. Each of four later checkpoints trains the last four layers. */
function* checkpoint({ directory, draw, scale }: Stage): Generator<void> {
  const layer = (): Buffer => {
    const weights = Float32Array.from({ length: 750_000 * scale }, () => (draw.below(2e9) - draw.below(2e9)) / 4e10);
    return Buffer.from(weights.buffer);
  };
  const frozen = draw.many(12, layer);
  for (let epoch = 0; epoch < 5; epoch++) {
    write(
      join(directory, 'model.bin'),
      Buffer.concat([Buffer.from(`epoch ${epoch}`), ...frozen, ...draw.many(4, layer)]),
    );
    yield;
  }
}

/** An mbox file of 20 MB. On each of nine later days, 30 messages arrive, and three old ones are deleted. */
function* mailbox({ directory, draw, scale }: Stage): Generator<void> {
  const message = (): string => {
    const attachment = draw.below(10) === 0 ? draw.noise(draw.below(300_000)).toString('base64') : '';
    const header = `From ${draw.prose(1)}@example.org\nSubject: ${draw.prose(6)}`;
    return `${header}\n\n${draw.prose(300)}\n${attachment.replaceAll(/.{76}/g, '$&\n')}\n\n`;
  };
  const messages = draw.upTo(20 * MB * scale, message);
  for (let day = 0; day < 10; day++) {
    write(join(directory, 'Inbox'), messages.join(''));
    yield;
    messages.push(...draw.many(30, message));
    for (let count = 0; count < 3; count++) messages.splice(draw.below(messages.length), 1);
  }
}

/** A journal of 16 MB with the newest entry first. Each of nine later versions begins with 100 kB more. */
function* prepended({ directory, draw, scale }: Stage): Generator<void> {
  const entries = (size: number): string => draw.upTo(size * scale, () => `- ${draw.prose(25)}\n`).join('');
  let text = entries(16 * MB);
  for (let version = 0; version < 10; version++) {
    write(join(directory, 'journal.md'), text);
    yield;
    text = entries(100_000) + text;
  }
}

/** 5 GB that compress to a quarter. The second version overwrites 4 kB in each of 20 places, and gains 10 MB. */
function* large({ directory, draw, scale }: Stage): Generator<void> {
  const path = join(directory, 'large.bin');
  // Each page of 4 KiB is a quarter full.
  const pages = (size: number): Buffer => {
    const bytes = Buffer.alloc(size, 'free');
    const noise = draw.noise(size / 4);
    for (let at = 0; at < noise.length; at += 1_024) noise.copy(bytes, 4 * at, at, at + 1_024);
    return bytes;
  };
  const size = Math.round(5_000 * MB * scale);
  for (let written = 0; written < size; written += 16 * MIB)
    fs.appendFileSync(path, pages(Math.min(16 * MIB, size - written)));
  yield;
  const fd = fs.openSync(path, 'r+');
  for (let count = 0; count < 20; count++)
    fs.writeSync(fd, pages(4_096), 0, 4_096, 4_096 * draw.below(size / 4_096 - 1));
  fs.closeSync(fd);
  fs.appendFileSync(path, pages(Math.round(10 * MB * scale)));
  yield;
}

export const HISTORIES: Readonly<Record<string, History>> = {
  csv,
  'sqlite-10': (stage) => sqlite(stage, 10),
  'sqlite-300': (stage) => sqlite(stage, 300),
  image: (stage) => image(stage, 96, 6),
  xml,
  presentation,
  photos,
  tree: ({ directory, draw, scale }) => commits(draw, directory, 3_600 * scale),
  sparse: (stage) => image(stage, 512, 2),
  log,
  tar,
  checkpoint,
  mailbox,
  prepended,
  large,
};
