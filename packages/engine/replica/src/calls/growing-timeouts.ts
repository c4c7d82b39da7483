// A request that needs longer than its timeout to cross a slow link would be sent again and again, and never
// be served. So the timeout of large requests doubles whenever one expires, up to what the slowest link
// needs. The first attempt keeps its timeout, because a request that was lost on a fast link should be
// repeated soon.

import { SLOW_LINK_BYTES_PER_MS, type Clock, type NodeId } from '@tidemark/core';
import type { PeerRequests } from '@tidemark/quorum';

type Caller = Pick<PeerRequests, 'call'>;

const LARGE_BYTES = 64 * 1024;

/**
 * Wraps `requests` so that the timeout of large requests grows after it has expired. Timeouts are remembered
 * per broker, so each kind of request needs its own wrapper.
 */
export function withGrowingTimeouts(requests: Caller, clock: Pick<Clock, 'monotonicMs'>): Caller {
  const grownMs = new Map<NodeId, number>();
  const callLarge: Caller['call'] = async (to, kind, body, usualMs) => {
    const longestMs = usualMs + Math.ceil(body.length / SLOW_LINK_BYTES_PER_MS);
    const timeoutMs = Math.min(grownMs.get(to) ?? usualMs, longestMs);
    const startMs = clock.monotonicMs();
    const response = await requests.call(to, kind, body, timeoutMs);
    if (clock.monotonicMs() - startMs < usualMs / 2) {
      if (response.ok) grownMs.delete(to);
    } else if (!response.ok && response.error === 'REQUEST_TIMED_OUT') {
      grownMs.set(to, Math.max(grownMs.get(to) ?? 0, 2 * timeoutMs));
    }
    return response;
  };
  return {
    call: (to, kind, body, timeoutMs) =>
      body.length < LARGE_BYTES
        ? requests.call(to, kind, body, timeoutMs)
        : callLarge(to, kind, body, timeoutMs),
  };
}
