// Applies the rule of `full-replicas.ts` to one replica. The broker knows its own disk at once, and those of
// the other brokers from the metadata.

import { establishedReplicaCount, type PartitionImage } from '@tidemark/controller';
import { failure, isInternalTopic, type BrokerId, type Failure } from '@tidemark/core';
import { hasFullDisk, needsFullReplicas } from '@tidemark/replication';
import type { TopicSettings } from '../topic-settings.ts';
import type { ReplicaContext } from './replica-context.ts';

type Context = Pick<ReplicaContext, 'self' | 'brokers' | 'space'>;

/** Why the leader must refuse new records. */
export function checkRoomToProduce(
  { self, brokers, space }: Context,
  image: PartitionImage,
  settings: TopicSettings,
): Failure | undefined {
  if (space.level !== 'free') return diskFull(self);
  const full = image.isr.find((id) => hasFullDisk(brokers(id)));
  if (full === undefined) return undefined;
  return needsFullReplicas(image.isr, brokers, settings.minInsyncReplicas(establishedReplicaCount(image)))
    ? diskFull(full)
    : undefined;
}

/** Why a follower must not copy records. */
export function checkRoomToCopy(
  { self, brokers, space }: Context,
  image: PartitionImage,
  settings: TopicSettings,
  topic: string,
): Failure | undefined {
  if (space.level === 'free') return undefined;
  const isNeeded = needsFullReplicas(
    image.isr,
    brokers,
    settings.minInsyncReplicas(establishedReplicaCount(image)),
  );
  // A replica outside the ISR may lack any number of records, which must not take the space of commits.
  const isAffordable = image.isr.includes(self) || isInternalTopic(topic) || space.canCatchUp;
  return isNeeded && isAffordable ? undefined : diskFull(self);
}

const diskFull = (broker: BrokerId): Failure =>
  failure(
    'KAFKA_STORAGE_ERROR',
    `The disk is full on broker ${broker}. Delete records or topics, lower retention.ms or retention.bytes, or add disk space. Writes then resume automatically.`,
  );
