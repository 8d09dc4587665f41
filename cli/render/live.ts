// Lines that are redrawn in place on a terminal: a progress bar, or a live table.
import { terminalWidthOf } from './screen.ts';
import { truncateText, widthOf } from './text.ts';

const ENTER = '\x1b[?25l'; // Hides the cursor.
const LEAVE = '\x1b[?25h';
const CLEAR_BELOW = '\x1b[J';

export class LiveLines {
  readonly #screen: NodeJS.WriteStream;
  #shownLines: readonly string[] = [];
  #isOpen = false;

  /** @param screen a terminal (see `supportsAnsi`) */
  constructor(screen: NodeJS.WriteStream) {
    this.#screen = screen;
  }

  /** Replaces the previous lines. Each line takes one row, and is truncated to the terminal's width. */
  draw(lines: readonly string[]): void {
    const columns = terminalWidthOf(this.#screen);
    const height = this.#screen.rows || 24;
    const fitting = lines.slice(0, height - 1).map((line) => truncateText(line, columns));
    this.#screen.write(`${this.#isOpen ? '' : ENTER}${this.#back()}${fitting.join('\n')}\n`);
    this.#shownLines = fitting;
    this.#isOpen = true;
  }

  /** Finishes the output and shows the cursor again. Safe to call twice, or before any output. */
  close(options: { keep: boolean }): void {
    if (!this.#isOpen) return;
    this.#screen.write(`${options.keep ? '' : this.#back()}${LEAVE}`);
    this.#isOpen = false;
    this.#shownLines = [];
  }

  /**
   * Returns the escape sequence that moves the cursor to the first line and clears all below. If the terminal became
   * narrower, wrapped lines take more rows.
   */
  #back(): string {
    const columns = terminalWidthOf(this.#screen);
    const rows = this.#shownLines.reduce((sum, line) => sum + Math.max(1, Math.ceil(widthOf(line) / columns)), 0);
    return rows === 0 ? '' : `\x1b[${rows}F${CLEAR_BELOW}`;
  }
}
