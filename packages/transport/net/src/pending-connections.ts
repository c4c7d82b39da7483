// Lets a busy process accept the connections that wait in the kernel.
//
// Since libuv 1.45, which Node 20 has, a listener accepts only one connection in each iteration of the event
// loop. A node whose iterations take 25 ms would accept 40 connections per second, and all others would time
// out in the kernel's queue, whichever client they belong to.
//
// Contract: a burst of connections, such as a client's pool, is accepted ahead of other work. A lasting flood
// is not, because its owner is not charged for that time.

import { TokenBucket } from '@tidemark/async';

interface AcceptLimits {
  /** How many connections in a row may be accepted ahead of other work. */
  readonly burstCount: number;
  /** How many further ones may follow in each second. */
  readonly perSecond: number;
}

const LIMITS: AcceptLimits = { burstCount: 6_000, perSecond: 200 };

/** All listeners of the process share this count, as they share the event loop. */
let acceptedCount = 0;

export function countAcceptedConnection(): void {
  acceptedCount += 1;
}

/**
 * Returns a function like `setImmediate`. It tells the callback whether to make way for further connections,
 * which may be waiting if one has been accepted in the meantime.
 */
export function immediateWithConnections({ burstCount, perSecond } = LIMITS): (
  callback: (isAccepting: boolean) => void,
) => void {
  const credit = TokenBucket.full(perSecond, (1_000 * burstCount) / perSecond, performance.now());

  function takeCredit(nowMs: number): boolean {
    if (credit.debt(nowMs) > 0) return false;
    credit.charge(1, nowMs);
    return true;
  }

  return (callback) => {
    const seenCount = acceptedCount;
    setImmediate(() => callback(acceptedCount !== seenCount && takeCredit(performance.now())));
  };
}
