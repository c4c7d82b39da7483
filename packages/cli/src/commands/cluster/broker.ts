// Implements `tidemark broker ...`: lists, drains and replaces brokers.
import type { Admin, BrokerInfo, ClusterDescription } from '@tidemark/client';
import { hostLookup } from '@tidemark/core';
import { currentTopics, withAdmin } from '../../cluster-access.ts';
import { write, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../../exit.ts';
import { evacuationPlan, replacementPlan } from '../../moves/rebalance-plan.ts';
import {
  exitCodeOf,
  misplacedPartitions,
  placedPartitions,
  runMoves,
  weighedBySize,
  type RunOptions,
  type SizedPartition,
} from '../../moves/run-moves.ts';
import type { PlannedPartition } from '../../moves/reassignment-plan.ts';
import { renderDocument, renderFields, renderList, type Column } from '../../output/report.ts';
import { answerTimeoutMs, missingNote } from '../../broker-answers.ts';
import { hostPort } from './cluster-view.ts';
import { brokerDisks, size } from './disk.ts';

const DRAINED = 'broker.drained';

interface BrokerRow {
  readonly id: number;
  readonly state: 'up' | 'drained' | 'fenced';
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

const columns: readonly Column<BrokerRow>[] = [
  { header: 'broker', cell: ({ id }) => id, align: 'right' },
  { header: 'state', cell: ({ state }) => state },
  { header: 'leaders', cell: ({ leaderCount }) => leaderCount, align: 'right' },
  { header: 'replicas', cell: ({ replicaCount }) => replicaCount, align: 'right' },
  { header: 'disk', cell: ({ sizeBytes }) => size(sizeBytes), align: 'right' },
  { header: 'free', cell: ({ usableBytes }) => size(usableBytes), align: 'right' },
  { header: 'rack', cell: ({ rack }) => rack || '-' },
  { header: 'address', cell: hostPort },
];

/** Brokers that can receive replicas: neither fenced nor drained. */
export function availableBrokers({ brokers, nodes }: ClusterDescription): readonly BrokerInfo[] {
  const drained = new Set(nodes.filter((node) => node.drained).map(({ id }) => id));
  return brokers.filter(({ id, fenced }) => !fenced && !drained.has(id));
}

export async function listBrokers(context: CommandContext): Promise<undefined> {
  const { cluster: settings } = context;
  const timeoutMs = answerTimeoutMs(settings);
  const { rows, unreachable } = await withAdmin(settings, async (admin) => {
    const cluster = await admin.describeCluster();
    const available = new Set(availableBrokers(cluster).map(({ id }) => id));
    const topics = await currentTopics(admin);
    const [replicas, logDirs] = await Promise.all([
      admin.describeReplicas([], { timeoutMs }),
      admin.describeLogDirs({ timeoutMs }),
    ]);
    const disks = new Map(brokerDisks(replicas, logDirs).map((disk) => [disk.id, disk]));
    const partitions = topics.flatMap((topic) => topic.partitions);
    const found = cluster.brokers.map(({ id, host, port, rack, fenced }): BrokerRow => ({
      id,
      state: fenced ? 'fenced' : available.has(id) ? 'up' : 'drained',
      host,
      port,
      rack,
      leaderCount: partitions.filter(({ leaderId }) => leaderId === id).length,
      replicaCount: partitions.filter((each) => each.replicas.includes(id)).length,
      sizeBytes: disks.get(id)?.sizeBytes ?? 0,
      usableBytes: disks.get(id)?.usableBytes ?? -1,
    }));
    return { rows: found, unreachable: replicas.unreachable };
  });
  await write(context.io.stdout, renderList(context.output ?? 'table', rows, columns));
  for (const broker of unreachable) {
    context.io.stderr.write(`${missingNote(settings, broker, 'disk usage')}\n`);
  }
  return undefined;
}

/** Returns the registered broker with this id. Throws if there is none. */
async function knownBroker(admin: Admin, text: string): Promise<BrokerInfo> {
  if (!/^\d{1,9}$/.test(text))
    throw usageFailure(`"${text}" is not a broker ID`, 'list them with `tidemark broker list`');
  const { brokers } = await admin.describeCluster();
  const found = brokers.find(({ id }) => id === Number(text));
  if (found !== undefined) return found;
  throw new CommandFailure(`broker ${text} is not registered`, {
    exitCode: exitCodes.notFound,
    hint: 'list the brokers with `tidemark broker list`',
  });
}

async function setDrained(admin: Admin, id: number, value: 'true' | null): Promise<void> {
  const resource = { type: 'broker', name: `${id}` } as const;
  const [result] = await admin.alterConfigs([{ resource, changes: { [DRAINED]: value } }]);
  if (result?.error !== undefined) throw result.error;
}

/** Elects preferred leaders where possible. Returns the number of partitions that the broker still leads. */
async function electAndCount(admin: Admin, id: number): Promise<number> {
  const led = async (): Promise<readonly { readonly topic: string; readonly partition: number }[]> =>
    (await currentTopics(admin)).flatMap(({ name, partitions }) =>
      partitions
        .filter(({ leaderId }) => leaderId === id)
        .map(({ partition }) => ({ topic: name, partition })),
    );
  const before = await led();
  if (before.length > 0) await admin.electLeaders('preferred', before);
  return (await led()).length;
}

interface DrainOptions extends RunOptions {
  readonly replicas?: boolean;
}

export async function drainBroker(
  context: CommandContext,
  [name]: readonly string[],
  options: DrainOptions,
): Promise<number | undefined> {
  return withAdmin(context.cluster, async (admin) => {
    const { id } = await knownBroker(admin, name!);
    if (options.replicas === true) {
      const cluster = await admin.describeCluster();
      const others = availableBrokers(cluster).filter((each) => each.id !== id);
      const places = await placedPartitions(context, admin);
      const plan = evacuationPlan(places.map(weighedBySize), id, others, hostLookup(cluster.nodes));
      return exitCodeOf(await evacuate(context, admin, id, { places, plan, options }), options);
    }
    await setDrained(admin, id, 'true');
    return showLeaders(context, id, 'drained', await electAndCount(admin, id));
  });
}

export async function undrainBroker(context: CommandContext, [name]: readonly string[]): Promise<undefined> {
  await withAdmin(context.cluster, async (admin) => {
    const { id } = await knownBroker(admin, name!);
    await setDrained(admin, id, null);
    const preferred = (await currentTopics(admin)).flatMap(({ name: topic, partitions }) =>
      partitions
        .filter(({ replicas, leaderId }) => replicas[0] === id && leaderId !== id)
        .map(({ partition }) => ({ topic, partition })),
    );
    if (preferred.length > 0) await admin.electLeaders('preferred', preferred);
    const partitions = (await currentTopics(admin)).flatMap((topic) => topic.partitions);
    const leads = partitions.filter(({ leaderId }) => leaderId === id).length;
    await showLeaders(context, id, 'up', leads);
  });
  return undefined;
}

async function showLeaders(
  context: CommandContext,
  brokerId: number,
  state: 'drained' | 'up',
  leaderCount: number,
): Promise<number | undefined> {
  await write(
    context.io.stdout,
    renderDocument(context.output ?? 'table', { brokerId, state, leaderCount }, () => [
      renderFields([
        ['broker', brokerId],
        ['state', state],
        ['leaders', leaderCount],
      ]),
    ]),
  );
  if (state === 'up' || leaderCount === 0) return undefined;
  context.io.stderr.write(
    `broker ${brokerId} still leads ${leaderCount} partitions that have no other in-sync replica; see \`tidemark partition list\`\n`,
  );
  return exitCodes.unhealthy;
}

interface Evacuation {
  readonly places: readonly SizedPartition[];
  readonly plan: readonly PlannedPartition[];
  readonly options: RunOptions;
}

/** Drains the broker and moves its replicas. Returns true if it has none left. */
async function evacuate(
  context: CommandContext,
  admin: Admin,
  id: number,
  { places, plan, options }: Evacuation,
): Promise<boolean> {
  const drain = (): Promise<void> => setDrained(admin, id, 'true');
  if (!(await runMoves(context, admin, places, plan, options, drain))) return false;
  if (options.dryRun === true) return true;
  // Topics may have been created between the plan and the draining.
  const held = await misplacedPartitions(admin, (_name, replicas) => replicas.includes(id));
  if (held.length === 0) return true;
  context.io.stderr.write(
    `broker ${id} received ${held.length} more replicas in the meantime. To move them, repeat the command.\n`,
  );
  return false;
}

/** Moves all replicas from one broker to another, which is usually new and empty. */
export async function replaceBroker(
  context: CommandContext,
  [from, to]: readonly string[],
  options: RunOptions,
): Promise<number | undefined> {
  if (from === to) throw usageFailure('a broker cannot replace itself');
  return withAdmin(context.cluster, async (admin) => {
    const [old, next] = [await knownBroker(admin, from!), await knownBroker(admin, to!)];
    if (next.fenced) {
      throw new CommandFailure(`broker ${next.id} is fenced and cannot take replicas`, {
        hint: 'see why with `tidemark cluster health`',
      });
    }
    const cluster = await admin.describeCluster();
    const available = availableBrokers(cluster);
    if (!available.some(({ id }) => id === next.id)) {
      throw new CommandFailure(`broker ${next.id} is drained and cannot take replicas`, {
        hint: `make it available with \`tidemark broker undrain ${next.id}\``,
      });
    }
    const places = await placedPartitions(context, admin);
    const others = available.filter(({ id }) => id !== old.id);
    const plan = replacementPlan(
      places.map(weighedBySize),
      old.id,
      next.id,
      others,
      hostLookup(cluster.nodes),
    );
    const isDone = await evacuate(context, admin, old.id, { places, plan, options });
    if (isDone && options.dryRun !== true) {
      context.io.stderr.write(
        `broker ${old.id} holds no replicas; stop it, then: tidemark cluster unregister --id ${old.id}\n`,
      );
    }
    return exitCodeOf(isDone, options);
  });
}
