// Reports partitions that are unavailable or lack replicas, and replicas that are faulty.

import { hasLostLastCopy, NO_LEADER, type MetadataImage, type ReportedReplica } from '@tidemark/controller';
import { partitionName } from '@tidemark/core';
import { LOST_JOURNAL_FILE } from '@tidemark/node';
import { counted, listed, MAX_NAMED, named, type HealthInputs, type HealthReason } from './health-reason.ts';
import type { LostJournalReport, RetiredLogReport } from './node-report.ts';
import type { PartitionHealth, UnhealthyPartitionCount } from './partition-health.ts';

/**
 * Returns the problems of partitions and replicas. A working partition that only lacks replicas on
 * unavailable nodes is left out, because `unavailableNodeReasons` already reports it.
 */
export function partitionReasons(
  { image, unopened = [], damaged = [], retiredLogs = [], lostJournals = [] }: HealthInputs,
  { offline, lost, lostBrokerIds, underMinIsr, lagging, laggingBrokerIds }: PartitionHealth,
): HealthReason[] {
  const reasons = [
    ...reportedReasons(image, unopened, 'cannot be opened', {
      what: 'unopened-replicas',
      remedy: 'fix the cause; after a full disk or missing permissions, no restart is needed',
    }),
    ...reportedReasons(image, damaged, 'with a damaged batch', {
      what: 'damaged-replicas',
      remedy: 'check the disk; a replica is copied again automatically if an intact one is in sync',
    }),
  ];
  const add = (
    found: UnhealthyPartitionCount,
    reason: Omit<HealthReason, 'detail' | 'command'>,
    verb: string,
  ): void => {
    const [first] = found.first;
    if (first === undefined) return;
    const command = `tidemark topic describe ${first.slice(0, first.lastIndexOf('-'))}`;
    const detail = `${counted(found.count, 'partition')} ${verb}: ${named(found.first, found.count)}`;
    reasons.push({ ...reason, detail, command });
  };
  reasons.push(...retiredLogReasons(image, retiredLogs));
  if (lost.count > 0) {
    const stopped = image.brokers().flatMap(({ id, fenced }) => (fenced ? id : []));
    const startFirst =
      stopped.length > 0 ? `start ${listed('broker', stopped)}, which may have older copies, ` : '';
    reasons.push({
      severity: 'critical',
      what: 'lost-partitions',
      detail: `${counted(lost.count, 'partition')} offline, because the last complete copy was on a former disk of ${listed('broker', lostBrokerIds)}: ${named(lost.first, lost.count)}`,
      remedy: `if that disk still exists, stop the broker and start it with that disk; otherwise, ${startFirst}restore what a backup has, and then accept the loss (docs/operations/disk-failures.md)`,
      command: 'tidemark partition accept-loss --dry-run',
    });
  }
  reasons.push(...lostJournals.map(lostJournalReason));
  if (offline.count > lost.count)
    add(
      offline,
      {
        severity: 'critical',
        what: 'offline-partitions',
        remedy: 'start the brokers that have their replicas, and fix the cause if a replica cannot be opened',
      },
      'without an available leader, which cannot be written or read',
    );
  add(
    underMinIsr,
    {
      severity: 'critical',
      what: 'under-min-isr-partitions',
      remedy: 'restart the brokers that are missing from their in-sync replicas',
    },
    'below min.insync.replicas, which reject writes with acks=all',
  );
  add(
    lagging,
    {
      severity: 'warning',
      what: 'under-replicated-partitions',
      remedy: 'wait while the replicas catch up; if they do not, check the network and the disk there',
    },
    `with a replica that is out of sync on ${listed('broker', laggingBrokerIds)}`,
  );
  return reasons;
}

function lostJournalReason({ brokerId, count, first }: LostJournalReport): HealthReason {
  return {
    severity: 'critical',
    what: 'lost-journals',
    detail: `${counted(count, 'partition')} may lack the records that were acknowledged last before broker ${brokerId} crashed, because its journal is lost: ${named(first, count)}`,
    remedy: `let the applications send these records again, and then delete the file ${LOST_JOURNAL_FILE} in the broker's log directory, which lists the partitions (docs/operations/disk-failures.md)`,
    command: '',
  };
}

/** Comes before the reasons that suggest giving records up. */
function retiredLogReasons(image: MetadataImage, logs: readonly RetiredLogReport[]): HealthReason[] {
  const copies = logs.flatMap((log) => {
    const topic = image.topicById(log.topicId);
    const state = topic?.partitions[log.partition];
    if (topic === undefined || state?.leader !== NO_LEADER) return [];
    return { ...log, topic: topic.name, isLost: hasLostLastCopy(state) };
  });
  const [first] = copies;
  if (first === undefined) return [];
  const names = copies.map(
    ({ topic, partition, brokerId, logEndOffset }) =>
      `${partitionName(topic, partition)} on broker ${brokerId} (up to offset ${logEndOffset - 1})`,
  );
  return [
    {
      severity: 'critical',
      what: 'retired-copies',
      detail: `offline partitions still have older copies on brokers from which their replicas were moved away: ${named(names)}`,
      remedy:
        'keep the disks of these brokers; if no newer copy can be brought back, continue with these copies, as the next command shows (docs/operations/disk-failures.md)',
      command: copies.some(({ isLost }) => isLost)
        ? 'tidemark partition accept-loss --dry-run'
        : `tidemark partition explain ${first.topic}:${first.partition}`,
    },
  ];
}

/**
 * Gives the cause of only the first replica on each broker, because a cause such as a full disk usually
 * applies to all of them.
 */
function reportedReasons(
  image: MetadataImage,
  replicas: readonly ReportedReplica[],
  problem: string,
  reason: Pick<HealthReason, 'what' | 'remedy'>,
): HealthReason[] {
  const nameOf = ({ topicId, partition }: ReportedReplica): string =>
    partitionName(image.topicById(topicId)?.name ?? topicId, partition);
  const [first] = replicas;
  if (first === undefined) return [];
  const firstOfBroker = replicas.filter(
    ({ brokerId }, at) => replicas.findIndex((each) => each.brokerId === brokerId) === at,
  );
  const reported = firstOfBroker
    .slice(0, MAX_NAMED)
    .map((each) => `${nameOf(each)} on broker ${each.brokerId} (${each.cause || 'see its log'})`);
  return [
    {
      severity: 'warning',
      ...reason,
      detail: `${counted(replicas.length, 'replica')} ${problem}: ${named(reported, replicas.length)}`,
      command: `tidemark partition explain ${image.topicById(first.topicId)?.name ?? ''}:${first.partition}`,
    },
  ];
}
