// Ends a run, after everything has healed: on each broker, a fetch stream reads the partitions that the
// broker leads from their start. A push has space for one batch, so the partitions compete, and none may
// starve.

import { isInternalTopic, partitionName, type PartitionIndex } from '@tidemark/core';
import type { ReplicaManager } from '@tidemark/replica';
import { FetchFairness } from '../checkers/fetch-fairness.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';

/** Some batches fill a push, and others leave space in it. */
const PUSH_BYTES = 400;
/** Only the first batch of a push may exceed this, so a push has one batch. */
const PARTITION_BYTES = 1;
const PUSHES_PER_PARTITION = 4;
export const BACKLOG_TRIAL_MS = 100;

export async function runBacklogTrial(world: SimWorld): Promise<void> {
  const closers = world.hosts.flatMap(({ id, node }) =>
    node?.replicas === undefined ? [] : [read(world, `a stream of broker ${id}`, node, node.replicas)],
  );
  await world.clock.advance(BACKLOG_TRIAL_MS);
  for (const close of closers) close();
}

/** Returns a function that ends the stream. */
function read(world: SimWorld, reader: string, node: SimulatedNode, replicas: ReplicaManager): () => void {
  const backlogs = [...node.image.topicNames()]
    .filter((topic) => !isInternalTopic(topic))
    .flatMap((topic) => node.partitionsOf(topic))
    .flatMap(({ topic, partition }) => replicas.partition(topic, partition as PartitionIndex) ?? [])
    .filter(({ isLeader, highWatermark, log }) => isLeader && highWatermark > log.logStartOffset)
    .map((partition) => ({ partition, offset: partition.log.logStartOffset, end: partition.highWatermark }));
  if (backlogs.length < 2) return () => undefined;
  const session = replicas.openFetchSession();
  const fairness = new FetchFairness(world.violations.report, reader);
  session.limit({ maxBytes: PUSH_BYTES });
  session.grant(Number.MAX_SAFE_INTEGER);
  for (const [positionId, { partition, offset }] of backlogs.entries()) {
    session.add({
      address: { topic: partition.topic, topicId: partition.topicId, partition: partition.index },
      currentLeaderEpoch: partition.leaderEpoch,
      fetchOffset: offset,
      maxBytes: PARTITION_BYTES,
      positionId,
    });
  }
  const take = async (): Promise<void> => {
    for (let left = PUSHES_PER_PARTITION * backlogs.length; left > 0; left--) {
      const pushes = await session.next();
      if (pushes === undefined) return;
      const progressList = backlogs.map((backlog, at) => {
        const push = pushes.find(({ positionId }) => positionId === at);
        // A partition with an error has left the stream.
        if (push !== undefined) backlog.offset = push.failure === undefined ? push.nextOffset : backlog.end;
        const { topic, index } = backlog.partition;
        return {
          partition: partitionName(topic, index),
          hasBacklog: backlog.offset < backlog.end,
          isServed: push !== undefined,
        };
      });
      fairness.response(progressList);
    }
  };
  void take();
  return () => session.close();
}
