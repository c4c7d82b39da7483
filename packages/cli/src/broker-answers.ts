// Shared by commands that query all brokers: the timeout, and the note about a broker that does not respond.
import type { UnreachableBroker } from '@tidemark/client';
import { ANSWER_MS } from '@tidemark/operations';
import type { ClusterSettings } from './command-context.ts';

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
