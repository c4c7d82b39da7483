// Shared by commands that query all brokers: the timeout, and the note about a broker that does not respond.
import type { UnreachableBroker } from '@tidemark/client/admin';
import { RESPONSE_TIMEOUT_MS } from '@tidemark/operations';
import type { ClusterSettings } from './command-context.ts';

export function responseTimeoutMs({ patient, timeoutMs, dnsAllowanceMs = 0 }: ClusterSettings): number {
  return patient ? timeoutMs : RESPONSE_TIMEOUT_MS + dnsAllowanceMs;
}

/** Returns one line without a line break. `what` names the missing data, e.g. `traffic`. */
export function missingDataNote(
  cluster: ClusterSettings,
  { brokerId, error }: UnreachableBroker,
  what: string,
): string {
  const isLate = error.error === 'REQUEST_TIMED_OUT';
  const why = isLate ? `no response within ${responseTimeoutMs(cluster) / 1000} s` : error.message;
  return `${what} of broker ${brokerId} is missing: ${why}`;
}
