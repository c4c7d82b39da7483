// A violated invariant is a bug in this program, not an operating error. It must end the process: only the
// process boundary may catch it, log it and exit.

export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
  readonly details: Readonly<Record<string, unknown>>;

  constructor(message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(Object.keys(details).length === 0 ? message : `${message} ${JSON.stringify(details)}`);
    this.details = details;
  }
}

/**
 * Throws `InvariantViolation` unless `condition` holds. `details` is evaluated on every call, so keep it
 * cheap.
 */
export function invariant(
  condition: boolean,
  message: string,
  details?: Readonly<Record<string, unknown>>,
): asserts condition {
  if (!condition) throw new InvariantViolation(message, details);
}

/** For the `default` branch of an exhaustive switch. */
export function unreachable(value: never, message = 'unreachable'): never {
  throw new InvariantViolation(message, { value });
}
