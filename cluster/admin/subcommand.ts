// The shape of a subcommand of mt-trackerd; table.ts lists them.
export interface Subcommand {
  /** The usage line, without `mt-trackerd <name>`. */
  readonly usage: string;
  readonly summary: string;
  /** Further paragraphs of its own help. */
  readonly details?: readonly string[];
  /** Runs the subcommand, and writes its output to stdout. @throws MtError */
  run(argv: readonly string[], env: NodeJS.ProcessEnv): Promise<void> | void;
}
