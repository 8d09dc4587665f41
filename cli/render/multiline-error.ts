// An error whose suggestion has several lines. In any other, a line break comes from a name, and is escaped.
import { type ErrorCode, MtError } from '../../codec/errors.ts';

export class MultilineError extends MtError {
  readonly lines: readonly string[];

  constructor(code: ErrorCode, message: string, lines: readonly string[]) {
    super(code, message, lines.join('\n'));
    this.lines = lines;
  }
}
