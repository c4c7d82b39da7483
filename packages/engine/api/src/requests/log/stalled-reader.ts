// Detects clients that do not read a response. Until they do, the response holds memory for fetched data.

import type { BrokerContext } from '../../node-context.ts';

/** After this time an unread response is dropped, but only if other requests are waiting for memory. */
const STALLED_MS = 30_000;

/** Watches a call or stream until the returned function is called. */
export function watchStalledReader({ clock, replicas }: BrokerContext, call: { reset(): void }): () => void {
  let stop = (): void => undefined;
  const arm = (): void => {
    const timer = clock.setTimer(STALLED_MS, () => {
      if (replicas.responseBudget.waiterCount === 0) arm();
      // An error would be queued behind the unread data, so the call is dropped.
      else call.reset();
    });
    stop = () => timer.cancel();
  };
  arm();
  return () => stop();
}
