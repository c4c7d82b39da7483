// Lists brokers with their load, and moves leaders away from a broker and back.
import type { Admin, BrokerInfo, ClusterDescription, UnreachableBroker } from '@tidemark/client/admin';
import { replicaObstacles } from '@tidemark/controller';
import { OperationError } from '../operation-error.ts';
import { describeLatestTopics } from '../partitions/partition-selection.ts';
import { brokerDisks } from './disk-usage.ts';

const DRAINED = 'broker.drained';

export interface BrokerRow {
  readonly id: number;
  readonly state: 'up' | 'unfit' | 'drained' | 'fenced';
  readonly host: string;
  readonly port: number;
  readonly rack: string;
  readonly leaderCount: number;
  readonly replicaCount: number;
  /** Size of all replicas on the broker, or -1 if it did not respond. */
  readonly sizeBytes: number;
  /** Free space for the log directory, or -1 if unknown. */
  readonly usableBytes: number;
}

/** The kinds of reasons why the controller would give the broker no new replica. */
export function obstaclesOf({ nodes }: Pick<ClusterDescription, 'nodes'>, id: number): readonly string[] {
  const { drained = false, impairments = [] } = nodes.find((node) => node.id === id) ?? {};
  const condition = { id, isDrained: drained, impairments: impairments.map((kind) => ({ kind })) };
  return replicaObstacles(condition).map(({ kind }) => kind);
}

/** The state of a broker that is neither fenced nor stopping. */
export function runningState(
  cluster: Pick<ClusterDescription, 'nodes'>,
  id: number,
): 'up' | 'unfit' | 'drained' {
  const obstacles = obstaclesOf(cluster, id);
  return (['drained', 'unfit'] as const).find((kind) => obstacles.includes(kind)) ?? 'up';
}

export async function brokerOverview(
  admin: Admin,
  timeoutMs: number,
): Promise<{ readonly rows: readonly BrokerRow[]; readonly unreachable: readonly UnreachableBroker[] }> {
  const cluster = await admin.cluster.describe();
  const topics = await describeLatestTopics(admin);
  const [replicas, logDirs] = await Promise.all([
    admin.topics.describeReplicas([], { timeoutMs }),
    admin.cluster.describeLogDirs({ timeoutMs }),
  ]);
  const disks = new Map(brokerDisks(replicas, logDirs).map((disk) => [disk.id, disk]));
  const partitions = topics.flatMap((topic) => topic.partitions);
  const found = cluster.brokers.map(({ id, host, port, rack, fenced }): BrokerRow => ({
    id,
    state: fenced ? 'fenced' : runningState(cluster, id),
    host,
    port,
    rack,
    leaderCount: partitions.filter(({ leaderId }) => leaderId === id).length,
    replicaCount: partitions.filter((each) => each.replicas.includes(id)).length,
    sizeBytes: disks.get(id)?.sizeBytes ?? 0,
    usableBytes: disks.get(id)?.usableBytes ?? -1,
  }));
  return { rows: found, unreachable: replicas.unreachable };
}

export async function requireRegisteredBroker(admin: Admin, brokerId: number): Promise<BrokerInfo> {
  const { brokers } = await admin.cluster.describe();
  const found = brokers.find(({ id }) => id === brokerId);
  if (found !== undefined) return found;
  throw new OperationError({ type: 'unknown-broker' }, `broker ${brokerId} is not registered`);
}

export async function setDrained(admin: Admin, id: number, isDrained: boolean): Promise<void> {
  const resource = { type: 'broker', name: `${id}` } as const;
  await admin.configs.alter({ resource, changes: { [DRAINED]: isDrained ? 'true' : null } });
}

/**
 * Drains the broker, and elects preferred leaders where possible. Returns the number of partitions that the
 * broker still leads.
 */
export async function drainLeaders(admin: Admin, id: number): Promise<number> {
  await setDrained(admin, id, true);
  const led = async (): Promise<readonly { readonly topic: string; readonly partition: number }[]> =>
    (await describeLatestTopics(admin)).flatMap(({ name, partitions }) =>
      partitions
        .filter(({ leaderId }) => leaderId === id)
        .map(({ partition }) => ({ topic: name, partition })),
    );
  const before = await led();
  if (before.length > 0) await admin.cluster.electLeaders('preferred', before);
  return (await led()).length;
}

/** Reverts `drainLeaders`. Returns the number of partitions that the broker leads afterwards. */
export async function restoreLeaders(admin: Admin, id: number): Promise<number> {
  await setDrained(admin, id, false);
  const preferred = (await describeLatestTopics(admin)).flatMap(({ name: topic, partitions }) =>
    partitions
      .filter(({ replicas, leaderId }) => replicas[0] === id && leaderId !== id)
      .map(({ partition }) => ({ topic, partition })),
  );
  if (preferred.length > 0) await admin.cluster.electLeaders('preferred', preferred);
  const partitions = (await describeLatestTopics(admin)).flatMap((topic) => topic.partitions);
  return partitions.filter(({ leaderId }) => leaderId === id).length;
}
