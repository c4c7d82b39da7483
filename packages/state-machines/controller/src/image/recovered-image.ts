// The image with which a cluster continues after it has lost the majority of its voters. The lost voters may
// have committed changes that no surviving copy has, and brokers and clients may have acted on them.
// Therefore every counter jumps over the values that they can have used: metadata offsets and with them
// broker epochs, leader and partition epochs, and producer ids.

import { type BrokerId, type LeaderEpoch, type PartitionEpoch, type ProducerId } from '@tidemark/core';
import { NO_LEADER } from '../field-codecs.ts';
import {
  catchUpWithClock,
  LOST_EPOCHS,
  LOST_PRODUCER_IDS,
  unusedLeaderEpoch,
  unusedProducerId,
} from '../unused-numbers.ts';
import { MetadataImage } from './metadata-image.ts';
import { hasLostLastCopy, type PartitionImage } from './partition-image.ts';

const OFFSET_GAP = 1e9;
const MS_PER_OFFSET = 0.1;

/**
 * All brokers are fenced at once, and in-sync replicas become eligible leader replicas (KIP-966). Otherwise a
 * survivor would leave the ISR when it registers, and lost brokers would stay in it. `survivors` are the
 * brokers that are known to have their disks. One of them leads a partition if all of its eligible replicas
 * turn out to be lost. `wallMs` is the current time.
 */
export function recoveredImage(
  image: MetadataImage,
  survivors: ReadonlySet<BrokerId>,
  wallMs: number,
): MetadataImage {
  const { parts } = image;
  let { topics } = parts;
  for (const topic of image.topics()) {
    const partitions = topic.partitions.map((partition) => recoveredPartition(partition, survivors, wallMs));
    topics = topics.set(topic.id, { ...topic, partitions });
  }
  return new MetadataImage({
    ...parts,
    offset: catchUpWithClock(parts.offset + OFFSET_GAP, wallMs, MS_PER_OFFSET),
    brokers: new Map([...parts.brokers].map(([id, broker]) => [id, { ...broker, fenced: true }])),
    topics,
    nextProducerId: (unusedProducerId(parts.nextProducerId, wallMs) + LOST_PRODUCER_IDS) as ProducerId,
  });
}

function recoveredPartition(
  partition: PartitionImage,
  survivors: ReadonlySet<BrokerId>,
  wallMs: number,
): PartitionImage {
  const {
    replicas,
    isr,
    elr,
    lastKnownElr,
    lostReplicas = [],
    leader,
    leaderEpoch,
    partitionEpoch,
  } = partition;
  const byCompleteness = [
    ...(leader === NO_LEADER ? [] : [leader]),
    ...isr,
    ...elr,
    ...lastKnownElr,
    ...replicas.filter((id) => !lostReplicas.some(({ brokerId }) => brokerId === id)),
  ];
  const jump = unusedLeaderEpoch(leaderEpoch, wallMs) + LOST_EPOCHS - leaderEpoch;
  return {
    ...partition,
    leader: NO_LEADER,
    isr: [],
    elr: replicas.filter((id) => isr.includes(id) || elr.includes(id)),
    lastKnownElr: hasLostLastCopy(partition)
      ? []
      : [byCompleteness.find((id) => survivors.has(id)) ?? byCompleteness[0]!],
    leaderEpoch: (leaderEpoch + jump) as LeaderEpoch,
    partitionEpoch: (partitionEpoch + jump) as PartitionEpoch,
  };
}
