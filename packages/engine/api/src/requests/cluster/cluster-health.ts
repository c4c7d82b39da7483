// Lists the reasons why a cluster is unhealthy, each with a suggested fix. A pure function of the metadata and the quorum status. Checks
// that need the leader's knowledge run only on the leader.

import type { BrokerConfig } from '@tidemark/config';
import type { MetadataImage, ReportedReplica } from '@tidemark/controller';
import { hostLookup, partitionName, type BrokerId, type NodeId } from '@tidemark/core';
import { isSameReplica, majorityOf, type ReplicaKey } from '@tidemark/raft';
import type { TieringReport } from '@tidemark/tiering';
import type { QuorumStatus, ReplicaProgress } from '../quorum/quorum-context.ts';
import { partitionHealth, type UnhealthyPartitionCount } from './partition-health.ts';

export type HealthProblem =
  | 'hanging-disks'
  | 'refused-callers'
  | 'no-controller'
  | 'offline-partitions'
  | 'unopened-replicas'
  | 'damaged-replicas'
  | 'under-min-isr-partitions'
  | 'under-replicated-partitions'
  | 'fenced-brokers'
  | 'silent-voters'
  | 'quorum-at-risk'
  | 'voters-share-host'
  | 'lagging-observers'
  | 'overdue-uploads'
  | 'failed-remote-reads'
  | 'failed-remote-deletions'
  | 'doubtful-objects'
  | 'missing-objects'
  | 'overdue-backup'
  | 'users-not-backed-up'
  | 'awaited-restore'
  | 'unfinished-restore';

export interface HealthReason {
  readonly severity: 'warning' | 'critical';
  readonly what: HealthProblem;
  readonly detail: string;
  readonly remedy: string;
  /** The command to run next. */
  readonly command: string;
}

export interface HealthInputs {
  readonly self: ReplicaKey;
  readonly image: MetadataImage;
  readonly quorum: QuorumStatus;
  readonly config: BrokerConfig;
  /** Replicas that brokers have reported as impossible to open. */
  readonly unopened?: readonly ReportedReplica[] | undefined;
  /** Open replicas with a damaged batch. */
  readonly damaged?: readonly ReportedReplica[] | undefined;
  /** Nodes that report a hanging disk. */
  readonly hanging?: readonly NodeId[] | undefined;
  /** Brokers that have recently refused callers for lack of memory. */
  readonly refusing?: readonly BrokerId[] | undefined;
  readonly tiering?: readonly TieringReport[] | undefined;
}

/** An observer more than this many offsets behind the leader is reported as lagging. */
export const MAX_OBSERVER_LAG = 10_000;
const MAX_NAMED = 5;

/** A stopped node usually causes the other problems. */
const CAUSES: ReadonlySet<HealthProblem> = new Set(['no-controller', 'fenced-brokers', 'silent-voters']);

/** Returns hanging disks and stopped nodes first, and then their consequences, the critical ones first. */
export function healthReasons(inputs: HealthInputs): readonly HealthReason[] {
  const reasons = [
    ...brokerReasons(inputs),
    ...quorumReasons(inputs),
    ...hostReasons(inputs),
    ...partitionReasons(inputs),
    ...memoryReasons(inputs),
    ...tieringReasons(inputs),
    ...restoreReasons(inputs),
  ];
  const rank = ({ what, severity }: HealthReason): number =>
    (CAUSES.has(what) ? 0 : 2) + (severity === 'critical' ? 0 : 1);
  return [...diskReasons(inputs), ...reasons.toSorted((one, other) => rank(one) - rank(other))];
}

function diskReasons({ image, quorum, hanging = [] }: HealthInputs): HealthReason[] {
  if (hanging.length === 0) return [];
  const isNeeded = (id: NodeId): boolean =>
    id === quorum.leader?.nodeId || image.broker(id)?.fenced === false;
  const nodes = named(hanging.slice(0, MAX_NAMED).map(String), hanging.length);
  return [
    {
      severity: hanging.some(isNeeded) ? 'critical' : 'warning',
      what: 'hanging-disks',
      detail: `${counted(hanging.length, 'node')} with a disk that does not respond: ${nodes}`,
      remedy: 'check the storage; the node returns without a restart when its disk works again',
      command: 'tidemark cluster info',
    },
  ];
}

function memoryReasons({ refusing = [] }: HealthInputs): HealthReason[] {
  if (refusing.length === 0) return [];
  const brokers = named(refusing.slice(0, MAX_NAMED).map(String), refusing.length);
  return [
    {
      severity: 'warning',
      what: 'refused-callers',
      detail: `${counted(refusing.length, 'broker')} refused gRPC calls for lack of memory in the last minute: ${brokers}`,
      remedy:
        'close unused streams, spread the clients over more brokers, or raise record.streams.max.bytes (docs/operations/memory.md)',
      command: 'tidemark connection list',
    },
  ];
}

function quorumReasons({ self, quorum, config }: HealthInputs): HealthReason[] {
  const { voters } = quorum;
  const majority = majorityOf(voters.length);
  if (quorum.leader === undefined) {
    return [
      {
        severity: 'critical',
        what: 'no-controller',
        detail: `node ${self.nodeId} finds no active controller, so no topics can be created and no leaders elected. ${majority} of the voters ${ids(voters)} must be running`,
        remedy:
          'start the voters that are down, or repair the network between them; if their disks are lost, recover the quorum (docs/operations/quorum.md)',
        command: 'tidemark quorum status',
      },
    ];
  }
  if (quorum.role !== 'leader') return [];
  const silentMs = config.get('controller.quorum.fetch.timeout.ms');
  const silent = voters.filter((voter) => {
    if (isSameReplica(voter, self)) return false;
    const seen = quorum.replicas.find(({ key }) => isSameReplica(key, voter));
    return seen === undefined || seen.lastContactMsAgo > silentMs;
  });
  const reasons: HealthReason[] = [];
  if (silent.length > 0) {
    reasons.push({
      severity: voters.length - silent.length < majority ? 'critical' : 'warning',
      what: 'silent-voters',
      detail: `${counted(silent.length, 'voter')} of ${voters.length} ${silent.length === 1 ? 'has' : 'have'} not responded for ${silentMs} ms: ${ids(silent)}`,
      remedy:
        'restart the node; if its disk is lost, start it with an empty directory (docs/operations/quorum.md)',
      command: 'tidemark quorum status',
    });
  }
  // A single voter is a choice, unless the configuration names more, as after a recovery.
  const isRedundant = voters.length > 1 || config.get('controller.quorum.voters').length > 1;
  if (isRedundant && voters.length - silent.length === majority) {
    reasons.push(atRisk(voters.length, silent.length));
  }
  return [...reasons, ...laggingReasons(quorum, self, silentMs)];
}

/** AddVoter prevents this, but the initial voters are chosen before their hosts are known. */
function hostReasons({ image, quorum: { voters } }: HealthInputs): HealthReason[] {
  const hostOf = hostLookup(image.brokers());
  const shared = voters.filter(({ nodeId }) =>
    voters.some((other) => other.nodeId !== nodeId && hostOf(other.nodeId) === hostOf(nodeId)),
  );
  if (shared.length === 0) return [];
  return [
    {
      severity: 'warning',
      what: 'voters-share-host',
      detail: `the voters ${ids(shared)} share a host, so they can fail together`,
      remedy: 'keep one voter on each host, and replace the others (docs/operations/quorum.md)',
      command: 'tidemark cluster info',
    },
  ];
}

function atRisk(voters: number, silent: number): HealthReason {
  const left = `${voters - silent} of ${counted(voters, 'voter')}`;
  return {
    severity: 'warning',
    what: 'quorum-at-risk',
    detail: `${left} respond: if one more stops, topics and settings cannot be changed`,
    ...(silent > 0
      ? {
          remedy: 'restart the unresponsive voter before you stop another one',
          command: 'tidemark quorum status',
        }
      : {
          remedy: 'add a voter, so that one can fail',
          command: 'tidemark quorum add-voter --node NODE_ID',
        }),
  };
}

function laggingReasons(quorum: QuorumStatus, self: ReplicaKey, silentMs: number): HealthReason[] {
  const behind = ({ key, matchOffset, lastContactMsAgo }: ReplicaProgress): boolean =>
    !quorum.voters.some((voter) => isSameReplica(voter, key)) &&
    !isSameReplica(key, self) &&
    // A silent observer is a fenced broker or a removed node, not a lagging one.
    lastContactMsAgo <= silentMs &&
    quorum.logEndOffset - matchOffset > MAX_OBSERVER_LAG;
  const lagging = quorum.replicas.filter(behind);
  if (lagging.length === 0) return [];
  const furthest = Math.max(...lagging.map(({ matchOffset }) => quorum.logEndOffset - matchOffset));
  return [
    {
      severity: 'warning',
      what: 'lagging-observers',
      detail: `${counted(lagging.length, 'observer')} ${lagging.length === 1 ? 'is' : 'are'} up to ${furthest} offsets behind the metadata log: ${ids(lagging.map(({ key }) => key))}`,
      remedy: 'check their disk and network, and whether they catch up',
      command: 'tidemark quorum status',
    },
  ];
}

function partitionReasons({ image, config, unopened = [], damaged = [] }: HealthInputs): HealthReason[] {
  const { offline, underMinIsr, underReplicated } = partitionHealth(image, config, unopened);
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
    underReplicated,
    {
      severity: 'warning',
      what: 'under-replicated-partitions',
      remedy: 'restart the brokers that are missing from their in-sync replicas',
    },
    'with missing in-sync replicas',
  );
  return reasons;
}

/** Gives the cause of only the first replica on each broker, because a cause such as a full disk usually applies to all of them. */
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

const TIERING_REASONS = [
  {
    activity: 'ownership',
    what: 'doubtful-objects',
    summary: () => 'the bucket has objects that another cluster may need',
    remedy:
      'make sure that no copy of this cluster uses the bucket; until the conflict is resolved, these objects are not deleted (docs/operations/restore.md)',
  },
  {
    activity: 'inventory',
    what: 'missing-objects',
    summary: (count: number) => `objects of ${counted(count, 'partition')} have disappeared from the bucket`,
    remedy:
      'find out what deletes them, such as a lifecycle rule; brokers upload the records again that are still on their disks (docs/operations/tiered-storage.md)',
  },
  {
    activity: 'upload',
    what: 'overdue-uploads',
    summary: (count: number) => `${counted(count, 'partition')} with overdue uploads`,
    remedy:
      'check the object store, the settings remote.log.storage.* and the upload quota; until then, records stay on the disks and can fill them',
  },
  {
    activity: 'backup',
    what: 'overdue-backup',
    summary: () => 'the backup of the cluster is overdue',
    remedy:
      'a backup needs the object store, a leader for every partition, and the end of older transactions; until then, a restore uses the previous one',
  },
  {
    activity: 'credentials',
    what: 'users-not-backed-up',
    summary: () => 'backups leave out the passwords of users',
    remedy: 'set remote.backup.secret on all brokers, and keep a copy of it outside of the cluster',
  },
  {
    activity: 'restore',
    what: 'awaited-restore',
    summary: () => 'no topic can be created, and Kafka clients are disconnected',
    remedy: 'restore the cluster (docs/operations/restore.md)',
  },
  {
    activity: 'read',
    what: 'failed-remote-reads',
    summary: () => 'reads from the object store have failed in the last minute',
    remedy:
      'check the object store; consumers continue when it is back. Only a missing or damaged object needs a repair (docs/operations/tiered-storage.md)',
  },
  {
    activity: 'deletion',
    what: 'failed-remote-deletions',
    summary: () => 'objects that are no longer needed cannot be deleted',
    remedy: 'check the object store, and the permissions to list and delete objects; brokers keep retrying',
  },
] as const;

/** Only warnings, because writes and local reads continue. */
function tieringReasons({ tiering = [] }: HealthInputs): HealthReason[] {
  return TIERING_REASONS.flatMap(({ activity, summary, ...reason }) => {
    const reports = tiering.filter((each) => each.activity === activity);
    const [first] = reports;
    if (first === undefined) return [];
    const count = reports.reduce((sum, each) => sum + each.count, 0);
    const brokers = named(
      reports.slice(0, MAX_NAMED).map(({ brokerId }) => String(brokerId)),
      reports.length,
    );
    const describe = first.topic === '' ? 'tidemark cluster info' : `tidemark topic describe ${first.topic}`;
    return {
      severity: 'warning',
      ...reason,
      detail: `${summary(count)} on ${reports.length === 1 ? 'broker' : 'brokers'} ${brokers}: ${first.cause}`,
      command: activity === 'ownership' ? 'tidemark objects list-doubtful' : describe,
    };
  });
}

function restoreReasons({ image: { clusterRestore } }: HealthInputs): HealthReason[] {
  if (clusterRestore?.isRunning !== true) return [];
  return [
    {
      severity: 'critical',
      what: 'unfinished-restore',
      detail: `groups, transactions, queues and schedules wait for the restore of ${clusterRestore.prefix}`,
      remedy: 'if the restore was interrupted, run it again',
      command: `tidemark restore --from-cluster=${clusterRestore.prefix.split('/')[0]}`,
    },
  ];
}

function brokerReasons({ image }: HealthInputs): HealthReason[] {
  const fenced = image.brokers().filter((broker) => broker.fenced);
  if (fenced.length === 0) return [];
  const text = named(
    fenced.slice(0, MAX_NAMED).map(({ id }) => String(id)),
    fenced.length,
  );
  return [
    {
      severity: 'warning',
      what: 'fenced-brokers',
      detail: `${counted(fenced.length, 'broker')} without a heartbeat: ${text}`,
      ...remedyFor(image, fenced),
    },
  ];
}

/** A fenced broker without replicas may have been removed for good, so unregistering it is suggested. */
function remedyFor(
  image: HealthInputs['image'],
  fenced: readonly { readonly id: BrokerId }[],
): { readonly remedy: string; readonly command: string } {
  const [idle] = fenced.filter(({ id }) => image.replicaCounts(id).replicas === 0);
  if (idle === undefined) {
    return { remedy: 'restart them, or check their logs', command: 'tidemark cluster info' };
  }
  const remedy = 'restart them, or unregister the ones that are permanently gone and have no replicas';
  return { remedy, command: `tidemark cluster unregister --id ${idle.id}` };
}

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

const named = (first: readonly string[], count: number): string =>
  `${first.join(', ')}${count > first.length ? ` and ${count - first.length} more` : ''}`;

const ids = (replicas: readonly ReplicaKey[]): string =>
  named(
    replicas.slice(0, MAX_NAMED).map(({ nodeId }) => String(nodeId)),
    replicas.length,
  );
