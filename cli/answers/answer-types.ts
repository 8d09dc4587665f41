// The types with which the compiler checks what a command prints.
import type * as v from 'valibot';
import type { Answers } from './answers.ts';

/** The name of a command or action, such as `server start`. */
export type CommandName = keyof Answers;

/** What the command may print with --json. */
export type Answer<N extends CommandName> = DeepReadonly<OutputOf<Answers[N]>>;

/**
 * The value `J`, if the command declares all of its fields at every depth. Otherwise the compiler's error names them
 * in `undeclaredFields`. By itself, TypeScript accepts further fields that come from a variable or a spread.
 */
export type Declared<J, N extends CommandName> = J & NoInfer<Without<UndeclaredFields<J, Answer<N>>>>;

type Without<Fields> = [Fields] extends [never] ? unknown : { undeclaredFields: Fields };

type UndeclaredFields<Value, Allowed> = Value extends string | number
  ? never // a branded one would count as an object
  : Value extends readonly (infer Item)[]
    ? UndeclaredFields<Item, ItemOf<Allowed>>
    : Value extends object
      ? {
          [K in keyof Value]-?: [FieldOf<Allowed, K>] extends [never]
            ? K
            : UndeclaredFields<Value[K], FieldOf<Allowed, K>>;
        }[keyof Value]
      : never;

type ItemOf<Union> = Union extends readonly (infer Item)[] ? Item : never;
type FieldOf<Union, Key> = Union extends object ? (Key extends keyof Union ? Union[Key] : never) : never;

type OutputOf<Declaration> = Declaration extends string
  ? never
  : Declaration extends { kind: 'schema' }
    ? SchemaOutput<Declaration>
    : SchemaOutput<Declaration[keyof Declaration]>;
type SchemaOutput<Schema> = Schema extends v.GenericSchema ? v.InferOutput<Schema> : never;

type DeepReadonly<T> = T extends string | number ? T : { readonly [K in keyof T]: DeepReadonly<T[K]> };
