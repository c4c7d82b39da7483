// Shared by commands that complete their output with answers of other brokers: the timeout, and what to do if there is no answer.
import type { UnreachableBroker } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import type { ClusterSettings } from './command-context.ts';

/**
 * Default timeout in ms. Brokers answer these requests from memory, so a slower one is frozen, disconnected or down. `--timeout` overrides
 * it.
 */
export const ANSWER_MS = 2_000;

export function answerTimeoutMs({ patient, timeoutMs, dnsAllowanceMs = 0 }: ClusterSettings): number {
  return patient ? timeoutMs : ANSWER_MS + dnsAllowanceMs;
}

/** Returns one line without a line break. `what` names the missing data, e.g. `traffic`. */
export function missingNote(
  cluster: ClusterSettings,
  { brokerId, error }: UnreachableBroker,
  what: string,
): string {
  const isLate = error.error === 'REQUEST_TIMED_OUT';
  const why = isLate ? `no response within ${answerTimeoutMs(cluster) / 1000} s` : error.message;
  return `${what} of broker ${brokerId} is missing: ${why}`;
}

/** For details that complement other output, which must also be shown if they cannot be read. */
export async function orNone<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof TidemarkError) return undefined;
    throw error;
  }
}
