// Refusals for which WebDAV prescribes a status that no error code has.
import { MtError } from '../../../codec/errors.ts';
import { httpStatusOf } from '../http/errors.ts';

export class DavRefusal extends MtError {
  readonly status: number;

  constructor(status: number, message: string, suggestion?: string) {
    super('INVALID_ARGUMENT', message, suggestion);
    this.status = status;
  }
}

/**
 * Returns the HTTP status for an error. A version conflict is 412, since only a conditional request names a version.
 */
export function davStatusOf(error: MtError): number {
  if (error instanceof DavRefusal) return error.status;
  return error.code === 'VERSION_CONFLICT' ? 412 : httpStatusOf(error);
}

export function notFoundError(): MtError {
  return new MtError('NO_SUCH_FILE', 'There is nothing at this address');
}
