// Fixes the keys under which an object is stored as JSON, independently of its TypeScript field names.
//
// The compiler requires a stored key for every field at every depth, so renaming a field cannot drop what an earlier
// release wrote. Values are not validated, and unknown keys are preserved: use this only for a program's own files.

type KeyOf<T> = T extends unknown ? keyof T : never;
type ValueOf<T, K> = T extends unknown ? (K extends keyof T ? T[K] : never) : never;

/** The object types in `T`, looking through arrays. `never` if `T` has only primitives. */
type ObjectsIn<T> = T extends readonly (infer Item)[]
  ? ObjectsIn<Item>
  : T extends string | number
    ? never
    : Extract<T, object>;

/** For each field its stored key, and the format of its value if that contains objects. */
type StoredKeys<T> = {
  readonly [K in KeyOf<T>]: [ObjectsIn<ValueOf<T, K>>] extends [never]
    ? string
    : readonly [string, StoredFormat<ObjectsIn<ValueOf<T, K>>>];
};

type Direction = 'toStored' | 'fromStored';
type Convert = (value: unknown, direction: Direction) => unknown;

/** A JSON codec whose stored keys are fixed independently of the TypeScript field names. */
export interface StoredFormat<T> {
  /** The stored keys at every depth, such as `intent.next`. A dictionary's keys are written `*`. */
  readonly keys: readonly string[];
  /** Renames the keys of a value. null if every stored key equals its field's name, so that nothing is copied. */
  readonly convert: Convert | null;
  readonly stringify: (value: T) => string;
  readonly parse: (text: string) => T;
}

type Nested = Pick<StoredFormat<unknown>, 'keys' | 'convert'>;

/** Returns the format of an object type, or of an array of such objects. */
export function storedFormat<T>(storedKeys: StoredKeys<ObjectsIn<T>>): StoredFormat<T> {
  const keys: string[] = [];
  const changes: Record<Direction, Map<string, [string, Nested | undefined]>> = {
    toStored: new Map(),
    fromStored: new Map(),
  };
  for (const [field, entry] of Object.entries(storedKeys) as [string, string | [string, Nested]][]) {
    const [key, nested] = typeof entry === 'string' ? [entry] : entry;
    keys.push(key, ...(nested?.keys ?? []).map((inner) => `${key}.${inner}`));
    if (key === field && !nested?.convert) continue;
    changes.toStored.set(field, [key, nested]);
    changes.fromStored.set(key, [field, nested]);
  }
  const convert = mapEntries((name, value, direction) => {
    const [renamed, nested] = changes[direction].get(name) ?? [name];
    return [renamed, nested?.convert ? nested.convert(value, direction) : value];
  });
  return formatOf(keys, changes.toStored.size > 0 ? convert : null);
}

/** Returns the format of a dictionary, whose keys are data and whose values have the given format. */
export function dictionaryOf<T>({ keys, convert }: StoredFormat<T>): StoredFormat<Record<string, T>> {
  return formatOf(
    keys.map((key) => `*.${key}`),
    convert && mapEntries((name, value, direction) => [name, convert(value, direction)]),
  );
}

/** Returns the format of a value that has no field names, or whose names a wire schema already fixes. */
export function verbatim<T>(): StoredFormat<T> {
  return formatOf([], null);
}

function formatOf<T>(keys: readonly string[], convert: Convert | null): StoredFormat<T> {
  return {
    keys,
    convert,
    stringify: (value) => JSON.stringify(convert ? convert(value, 'toStored') : value),
    parse: (text) => (convert ? convert(JSON.parse(text), 'fromStored') : JSON.parse(text)) as T,
  };
}

/** Returns a converter that maps the entries of an object, or of each object in an array. Primitives pass through. */
function mapEntries(map: (name: string, value: unknown, direction: Direction) => [string, unknown]): Convert {
  return function convert(value, direction): unknown {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map((item) => convert(item, direction));
    return Object.fromEntries(Object.entries(value).map(([name, inner]) => map(name, inner, direction)));
  };
}
