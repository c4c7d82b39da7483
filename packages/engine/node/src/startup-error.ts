// The reason why a broker refuses to start, with a suggested fix. The process prints it as one line and exits
// with code 1.

/** The remedy for lost metadata. */
export const LOST_METADATA_REMEDY =
  'restore it from a backup or, if other nodes have the data, empty the directory so that this node copies it again';

export class StartupError extends Error {
  override readonly name = 'StartupError';
  readonly remedy: string;

  constructor(cause: string, remedy: string, options?: { readonly cause?: unknown }) {
    super(`${cause}; ${remedy}`, options);
    this.remedy = remedy;
  }
}
