// Creates the parts of a broker that count and list jobs, and work off dead letters.

import {
  type JobIds,
  DeadLetterIndexes,
  JobMetrics,
  JobQueries,
  type SharePartitions,
  type Schedules,
} from '@tidemark/coordinators';
import type { BrokerId } from '@tidemark/core';
import type { MetadataNode, ProducerIds } from '@tidemark/quorum';
import type { InternalProducer, ReplicaManager } from '@tidemark/replica';
import type { NodePorts } from './node-ports.ts';

export interface JobParts {
  readonly queries: JobQueries;
  readonly deadLetters: DeadLetterIndexes;
  readonly metrics: JobMetrics;
}

export function jobParts(
  { clock, codecs, log, failure }: NodePorts,
  parts: {
    readonly self: BrokerId;
    readonly metadata: MetadataNode;
    readonly replicas: ReplicaManager;
    readonly producerIds: ProducerIds;
    readonly internalProducer: InternalProducer;
    readonly sharePartitions: SharePartitions;
    readonly schedules: Schedules;
    readonly jobIds: JobIds;
  },
): JobParts {
  const { metadata, replicas, producerIds, internalProducer } = parts;
  const shared = {
    ...parts,
    clock,
    codecs,
    image: () => metadata.image,
    onError: (cause: unknown, doing: string) => log.error({ err: cause }, doing),
    onFatal: (cause: unknown) =>
      failure.raise(cause, 'counting or resending jobs failed because of a bug; the process exits'),
  };
  const queries = new JobQueries(shared);
  const newProducerId = () => producerIds.next();
  const deadLetters = new DeadLetterIndexes({ ...shared, producer: internalProducer, newProducerId });
  replicas.followLeaderships(deadLetters);
  return { queries, deadLetters, metrics: new JobMetrics({ ...shared, queries, deadLetters }) };
}
