// Prepared SQL statements of one connection. Preparing one costs more than running a lookup.

export class StatementCache<Statement> {
  readonly #prepare: (sql: string) => Statement;
  readonly #byKey = new Map<string | number, Statement>();

  constructor(prepare: (sql: string) => Statement) {
    this.#prepare = prepare;
  }

  /** Callers with the same text share the statement, and so its modes, such as `pluck`. */
  get(sql: string): Statement {
    return this.#byKey.get(sql) ?? this.#add(sql, sql);
  }

  /** For a text that is costly to build and hash at every call. @param key stands for one text only. */
  byKey(key: string | number, sqlOf: () => string): Statement {
    return this.#byKey.get(key) ?? this.#add(key, sqlOf());
  }

  #add(key: string | number, sql: string): Statement {
    const statement = this.#prepare(sql);
    this.#byKey.set(key, statement);
    return statement;
  }
}
