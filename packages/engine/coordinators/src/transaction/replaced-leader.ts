// Stops waiting for a leader that has been replaced. A killed or frozen broker never responds, and until the
// timeout of the call, its transaction would block the producer and all readers with `read_committed`.
//
// Contract: the request may still arrive later. That is harmless only with transaction version 2, in which
// the epoch keeps it from acting on the producer's next transaction.

import { failure, partitionName, type Failure } from '@tidemark/core';
import type { CallContext } from '@tidemark/replica';

const CHECK_INTERVAL_MS = 100;

/** `call` must have been sent to the leader of the partition in this turn of the event loop. */
export function unlessLeaderReplaced<T>(
  { clock, image }: Pick<CallContext, 'clock' | 'image'>,
  topic: string,
  partition: number,
  call: Promise<T | Failure>,
): Promise<T | Failure> {
  const findEpoch = () => image().topicByName(topic)?.partitions[partition]?.leaderEpoch;
  const leaderEpoch = findEpoch();
  return new Promise((resolve, reject) => {
    const check = (): void => {
      if (findEpoch() === leaderEpoch) timer = clock.setTimer(CHECK_INTERVAL_MS, check);
      else
        resolve(
          failure('REQUEST_TIMED_OUT', `the leader of ${partitionName(topic, partition)} was replaced`),
        );
    };
    let timer = clock.setTimer(CHECK_INTERVAL_MS, check);
    call.finally(() => timer.cancel()).then(resolve, reject);
  });
}
