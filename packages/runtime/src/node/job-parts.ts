// Creates the parts of a broker that count and list jobs, and work off dead letters.

import type { BrokerId } from '@tidemark/core';
import type { InternalProducer } from '../internal-producer.ts';
import type { JobIds } from '../job-ids/index.ts';
import { DeadLetterIndexes, JobMetrics, JobQueries } from '../jobs/index.ts';
import type { MetadataNode } from '../metadata-node.ts';
import type { ProducerIds } from '../producer-ids.ts';
import type { SharePartitions } from '../queue/index.ts';
import type { ReplicaManager } from '../replica-manager.ts';
import type { Schedules } from '../schedule/index.ts';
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
