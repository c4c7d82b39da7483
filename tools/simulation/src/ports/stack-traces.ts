// Keeps stack frames out of a simulation. Frames name the folder of the checkout, and differ between versions
// of Node. A worker sends the stack trace of a failed job to the broker, so they would change the size of
// messages and records, and a seed would have another course on each machine.

const completeTraces = new WeakMap<object, string>();

/**
 * While `run` is pending, the `stack` of an error has only its name and message. `describeError` still has
 * the frames, and so does an error with which `run` rejects. Runs must not overlap.
 */
export async function withoutStackFrames<T>(run: () => Promise<T>): Promise<T> {
  // oxlint-disable-next-line typescript/unbound-method
  const before = Error.prepareStackTrace as typeof Error.prepareStackTrace | undefined;
  Error.prepareStackTrace = (error, frames) => {
    const title = Error.prototype.toString.call(error);
    completeTraces.set(
      error,
      String(before?.(error, frames) ?? [title, ...frames.map(String)].join('\n    at ')),
    );
    return title;
  };
  try {
    return await run();
  } catch (error) {
    if (error instanceof Error) error.stack = describeError(error);
    throw error;
  } finally {
    Object.assign(Error, { prepareStackTrace: before });
  }
}

/** Returns the complete stack trace of an error, for the report of a violation. */
export function describeError(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  // V8 may format a trace only when it is first read.
  const { stack = String(thrown) } = thrown;
  return completeTraces.get(thrown) ?? stack;
}
