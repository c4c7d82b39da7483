// Sends requests to the coordinator of a group, and retries them until `default.api.timeout.ms` has passed.
import { CoordinatorCalls, transportOf, type CoordinatorCallOptions } from '../group/coordinator-calls.ts';
import type { AdminContext } from './admin-context.ts';

export function callCoordinator<T>(
  { wiring, settings }: AdminContext,
  groupId: string,
  body: (calls: CoordinatorCalls, options: CoordinatorCallOptions) => Promise<T>,
): Promise<T> {
  const { clock, random } = wiring;
  const { requestTimeoutMs, retryBackoff, apiTimeoutMs } = settings;
  const calls = new CoordinatorCalls({
    groupId,
    transport: transportOf(wiring),
    clock,
    random,
    requestTimeoutMs,
    retryBackoff,
  });
  return body(calls, { deadlineMs: clock.monotonicMs() + apiTimeoutMs });
}
