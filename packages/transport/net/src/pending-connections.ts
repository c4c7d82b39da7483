// Lets a busy process accept the connections that wait in the kernel.
//
// Since libuv 1.45, which Node 20 has, a listener accepts only one connection in each iteration of the event
// loop. A node whose iterations take 25 ms would accept 40 connections per second, and all others would time
// out in the kernel's queue, whichever client they belong to.

/**
 * For how long accepting may delay other work. With 10 ms, a client with 4,096 connections replaced those that
 * had timed out as fast as a slow node accepted them, so the queue never became shorter.
 */
const MAX_ACCEPTING_MS = 40;

/** All listeners of the process share this count, as they share the event loop. */
let acceptedCount = 0;

export function countAcceptedConnection(): void {
  acceptedCount += 1;
}

/** Like `setImmediate`, but skips the iterations in which a connection is accepted, for up to `maxMs`. */
export function afterPendingConnections(callback: () => void, maxMs = MAX_ACCEPTING_MS): void {
  let seenCount = acceptedCount;
  let endMs: number | undefined;
  const check = (): void => {
    const mayHaveMore = acceptedCount !== seenCount;
    seenCount = acceptedCount;
    const nowMs = performance.now();
    if (mayHaveMore && nowMs < (endMs ??= nowMs + maxMs)) setImmediate(check);
    else callback();
  };
  setImmediate(check);
}
