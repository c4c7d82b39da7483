// Invariants of an image and of its succession, checked by the simulator and tests after each change. Visits
// only the parts that the two images do not share.

import { hasRetentionGroup, RETENTION_GROUPS_CONFIG } from '@tidemark/config';
import { deadLetterTopicName, parseQueueTopicName, partitionName, type BrokerId } from '@tidemark/core';
import { NO_LEADER } from '../field-codecs.ts';
import { queueTable } from '../queues/queue-table.ts';
import { groupConfigTable } from './group-tables.ts';
import { changedTopics, type TopicChange } from './image-changes.ts';
import type { BrokerImage, MetadataImage } from './metadata-image.ts';
import { lostCandidates, type PartitionImage } from './partition-image.ts';
import { isReassigning } from './replica-index.ts';

/** Returns a sentence for each violation. `image` must result from `previous` by replay. */
export function checkImageInvariants(image: MetadataImage, previous: MetadataImage): readonly string[] {
  if (image === previous) return [];
  const changes = changedTopics(image, previous);
  return [
    ...clusterViolations(image, previous, changes),
    ...brokerViolations(image, previous),
    ...changes.flatMap((change) => topicViolations(change, image, previous)),
    ...queueViolations(image, previous, changes),
  ];
}

function clusterViolations(
  image: MetadataImage,
  previous: MetadataImage,
  changes: readonly TopicChange[],
): string[] {
  const grown = changes.reduce(
    (sum, { before, after }) => sum + (after?.partitions.length ?? 0) - (before?.partitions.length ?? 0),
    0,
  );
  return violations('the cluster', [
    [image.offset < previous.offset, `the offset decreased from ${previous.offset} to ${image.offset}`],
    [previous.clusterId !== '' && image.clusterId !== previous.clusterId, 'the cluster ID changed'],
    [image.nextProducerId < previous.nextProducerId, 'the next producer ID decreased'],
    [
      image.partitionCount !== previous.partitionCount + grown,
      `the partition count is ${image.partitionCount}, expected ${previous.partitionCount + grown}`,
    ],
  ]);
}

function queueViolations(
  image: MetadataImage,
  previous: MetadataImage,
  changes: readonly TopicChange[],
): string[] {
  const names = new Set([
    ...queueTable.changes(image.parts, previous.parts).map(([{ name }]) => name),
    ...changes.map(({ before, after }) => parseQueueTopicName((after ?? before)!.name).queue),
  ]);
  return [...names].flatMap((name) => {
    if (image.queue(name) === undefined) return [];
    const retained = image.topicConfigs(name).get(RETENTION_GROUPS_CONFIG);
    return violations(`queue ${name}`, [
      [!hasRetentionGroup(retained, name), 'its topic is missing, or does not keep unfinished jobs'],
      [image.topicByName(deadLetterTopicName(name)) === undefined, 'its dead-letter topic is missing'],
      [groupConfigTable.of(image.parts).get(name) !== undefined, 'its group has settings of its own'],
    ]);
  });
}

function brokerViolations(image: MetadataImage, previous: MetadataImage): string[] {
  return image.brokers().flatMap((broker) => {
    const before = previous.broker(broker.id);
    if (before === broker) return [];
    const isSame = before?.incarnationId === broker.incarnationId;
    return violations(`broker ${broker.id}`, [
      [before !== undefined && broker.epoch < before.epoch, 'the broker epoch decreased'],
      [
        before !== undefined && isSame !== (broker.epoch === before.epoch),
        'epoch and incarnation ID did not change together',
      ],
      [broker.epoch > image.offset, 'the broker epoch is above the image offset'],
      [
        isSame && before.inControlledShutdown && !broker.inControlledShutdown,
        'it left controlled shutdown without a new incarnation',
      ],
      [
        broker.inControlledShutdown !== broker.controlledShutdownOffset >= 0,
        'controlledShutdownOffset does not match inControlledShutdown',
      ],
    ]);
  });
}

function topicViolations(
  { before, after }: TopicChange,
  image: MetadataImage,
  previous: MetadataImage,
): string[] {
  if (after === undefined) return [];
  const found = violations(`topic ${after.name}`, [
    [after.partitions.length === 0, 'it has no partitions'],
    [before !== undefined && before.name !== after.name, `the name changed from ${before?.name}`],
    [
      before !== undefined && before.partitions.length > after.partitions.length,
      'it has fewer partitions than before',
    ],
    [image.topicByName(after.name) !== after, 'the name belongs to another topic'],
  ]);
  for (const [index, partition] of after.partitions.entries()) {
    const old = before?.partitions[index];
    if (partition === old) continue;
    const where = partitionName(after.name, index);
    found.push(...violations(where, [[partition.partition !== index, 'the partition has the wrong index']]));
    found.push(...violations(where, partitionRules(partition, image)));
    if (old !== undefined) found.push(...violations(where, successionRules(partition, old)));
    if (old?.partitionEpoch === partition.partitionEpoch - 1) {
      found.push(...violations(where, stepRules(partition, old, image, previous)));
    }
  }
  return found;
}

type Rule = readonly [isBroken: boolean, what: string];

const isSubset = (ids: readonly BrokerId[], of: readonly BrokerId[]) => ids.every((id) => of.includes(id));
const isSet = (ids: readonly BrokerId[]) => new Set(ids).size === ids.length;

/** Rules for a single partition. */
function partitionRules(partition: PartitionImage, image: MetadataImage): readonly Rule[] {
  const { replicas, isr, elr, lastKnownElr, leader, addingReplicas, removingReplicas } = partition;
  const candidates = isr.length + elr.length + lastKnownElr.length + lostCandidates(partition).length;
  return [
    [replicas.length === 0 || !isSet(replicas), `invalid replicas [${replicas.join()}]`],
    [replicas.some((id) => image.broker(id) === undefined), 'a replica is on an unregistered broker'],
    [
      !isSet(isr) || !isSubset(isr, replicas),
      `invalid ISR [${isr.join()}] for replicas [${replicas.join()}]`,
    ],
    [
      !isSet(elr) || !isSubset(elr, replicas),
      `invalid ELR [${elr.join()}] for replicas [${replicas.join()}]`,
    ],
    [elr.some((id) => isr.includes(id)), `ELR [${elr.join()}] and ISR [${isr.join()}] overlap`],
    [leader !== NO_LEADER && !isr.includes(leader), `leader ${leader} is not in the ISR [${isr.join()}]`],
    [leader !== NO_LEADER && lastKnownElr.length > 0, 'it has both a leader and a last known leader'],
    [
      lastKnownElr.length > 1 || !isSubset(lastKnownElr, replicas),
      `invalid last known leader [${lastKnownElr.join()}]`,
    ],
    [leader !== NO_LEADER && partition.lostReplicas !== undefined, 'it has both a leader and lost replicas'],
    [candidates === 0, 'no replica can become leader'],
    [
      !isSet(addingReplicas) || !isSubset(addingReplicas, replicas),
      `invalid addingReplicas [${addingReplicas.join()}]`,
    ],
    [
      !isSet(removingReplicas) || !isSubset(removingReplicas, replicas),
      `invalid removingReplicas [${removingReplicas.join()}]`,
    ],
    [
      addingReplicas.some((id) => removingReplicas.includes(id)),
      'the reassignment adds and removes the same replica',
    ],
    [removingReplicas.length === replicas.length, 'the reassignment removes all replicas'],
  ];
}

/** Rules for a partition after any number of changes. */
function successionRules(after: PartitionImage, before: PartitionImage): readonly Rule[] {
  const { leaderEpoch, partitionEpoch, leader } = after;
  const hasNewEpoch = leaderEpoch !== before.leaderEpoch;
  const hasLost = !isSubset(before.replicas, after.replicas);
  return [
    [partitionEpoch <= before.partitionEpoch, 'it changed without a new partition epoch'],
    [leaderEpoch < before.leaderEpoch, 'the leader epoch decreased'],

    [
      !hasNewEpoch && leader !== before.leader,
      `leaders ${before.leader} and ${leader} have the same leader epoch`,
    ],
    [!hasNewEpoch && hasLost, 'a replica was removed without a new leader epoch'],
  ];
}

/** Rules for a partition after exactly one change. */
function stepRules(
  after: PartitionImage,
  before: PartitionImage,
  image: MetadataImage,
  previous: MetadataImage,
): readonly Rule[] {
  const { leader, isr } = after;
  const isUnclean = after.leaderRecoveryState === 'recovering';
  const isElected = leader !== NO_LEADER && leader !== before.leader;
  const same = (id: BrokerId): BrokerImage | undefined =>
    image.broker(id) === previous.broker(id) ? image.broker(id) : undefined;
  const isOut = (id: BrokerId) => same(id) !== undefined && !image.isActive(id);
  const joined = isr.filter((id) => !before.isr.includes(id));
  // A replica that has caught up may become leader in the same step that completes a reassignment and removes
  // the old leader.
  const hasEnded = isReassigning(before) && !isReassigning(after);
  const wasCandidate = (id: BrokerId) => hasEnded || before.isr.includes(id) || before.elr.includes(id);
  return [
    [
      after.leaderEpoch > before.leaderEpoch + 1 && !(isElected && joined.includes(leader)),
      'a leader epoch was skipped without a leader from outside the ISR',
    ],
    [isElected && isOut(leader), `the elected leader ${leader} is not active`],
    [
      isElected && !isUnclean && !wasCandidate(leader),
      `the elected leader ${leader} was neither in the ISR nor in the ELR`,
    ],
    [isElected && isUnclean && isr.length > 1, 'the ISR has other replicas after an unclean election'],
    [joined.some(isOut), `[${joined.join()}] joined the ISR, but not all of them are active`],
  ];
}

function violations(where: string, rules: readonly Rule[]): string[] {
  return rules.filter(([isBroken]) => isBroken).map(([, what]) => `${where}: ${what}`);
}
