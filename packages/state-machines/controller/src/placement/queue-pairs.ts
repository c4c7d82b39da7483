// Keeps the event log of a queue beside partition 0 of its jobs. Each lock and each result is appended to
// that log, so separating the two would add a call to another broker to both.
import { jobEventsTopicName, parseQueueTopicName } from '@tidemark/core';

export interface PlannedPartition {
  readonly topic: string;
  readonly partition: number;
  /** The first replica is the preferred leader. */
  readonly replicas: readonly number[];
}

/** A partition with the weight of each of its replicas: bytes on disk, or bytes per second. */
export interface WeightedPartition extends PlannedPartition {
  readonly weight: number;
}

/**
 * Runs `plan` with partition 0 of each queue and the queue's event log joined into one partition that has the
 * weight of both. The event log then gets the same move as partition 0. If the two already have different
 * replicas, they are planned separately.
 */
export function planWithQueuePairs(
  partitions: readonly WeightedPartition[],
  plan: (joined: readonly WeightedPartition[]) => readonly PlannedPartition[],
): readonly PlannedPartition[] {
  const firsts = new Map(
    partitions.filter(({ partition }) => partition === 0).map((each) => [each.topic, each]),
  );
  const pairedLog = ({ topic, partition }: PlannedPartition): WeightedPartition | undefined => {
    const log = partition === 0 ? firsts.get(jobEventsTopicName(topic)) : undefined;
    // The name of an event log is not that of a queue, so no partition is in two pairs.
    const isQueue = log !== undefined && parseQueueTopicName(topic).role === 'jobs';
    return isQueue && log.replicas.join() === firsts.get(topic)!.replicas.join() ? log : undefined;
  };
  const logs = new Set(partitions.map(pairedLog));
  const joined = partitions
    .filter((each) => !logs.has(each))
    .map((each) => {
      const log = pairedLog(each);
      return log === undefined ? each : { ...each, weight: each.weight + log.weight };
    });
  return plan(joined).flatMap((move) => {
    const log = pairedLog(move);
    return log === undefined ? [move] : [move, { ...move, topic: log.topic }];
  });
}
