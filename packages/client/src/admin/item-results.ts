// Turns the results of a request for many items into the outcome of a call that throws.
import { TidemarkError } from '@tidemark/core';

interface Result {
  readonly error?: TidemarkError | undefined;
}

/** Returns the only result, or throws its error. */
export function onlyResult<T extends Result>(results: readonly T[]): T {
  const [result] = results;
  if (result === undefined) throw new TidemarkError('UNKNOWN_SERVER_ERROR', 'the response is empty');
  if (result.error !== undefined) throw result.error;
  return result;
}

export function throwFirstError(results: readonly Result[]): void {
  for (const { error } of results) if (error !== undefined) throw error;
}
