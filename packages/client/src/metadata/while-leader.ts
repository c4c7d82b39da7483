// Ends a request as soon as its partition has another leader. A frozen broker or a dead host never responds, so
// the caller would otherwise wait for its timeout.
//
// Contract: the request may still reach the former leader.
import { partitionName, TidemarkError } from '@tidemark/core';
import type { TopicPartition } from './cluster-info.ts';

interface LeaderWatch extends TopicPartition {
  readonly findLeader: () => number | undefined;
  /** Calls the listener after each change of the metadata, until the returned function is called. */
  readonly onChange: (listener: () => void) => () => void;
}

/** `send` must call the current leader. Its signal aborts with NOT_LEADER_OR_FOLLOWER. */
export async function whileLeader<T>(
  { topic, partition, findLeader, onChange }: LeaderWatch,
  send: (replaced: AbortSignal) => Promise<T>,
): Promise<T> {
  const leader = findLeader();
  const replaced = new AbortController();
  const stopWatching = onChange(() => {
    if (findLeader() === leader) return;
    const text = `the leader of ${partitionName(topic, partition)} has changed`;
    replaced.abort(new TidemarkError('NOT_LEADER_OR_FOLLOWER', text));
  });
  try {
    return await send(replaced.signal);
  } finally {
    stopWatching();
  }
}
