// Implements `tidemark broker ...`: lists, compares, configures, drains and replaces brokers.
import type { Admin, BrokerInfo } from '@tidemark/client/admin';
import {
  brokerOverview,
  differingSettings,
  drainLeaders,
  misplacedPartitions,
  planEvacuation,
  planReplacement,
  requireRegisteredBroker,
  restoreLeaders,
  setDrained,
  type BrokerRow,
  type PlannedPartition,
  type SettingValue,
  type SizedPartition,
} from '@tidemark/operations';
import { responseTimeoutMs, missingDataNote } from '../../broker-responses.ts';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { exitCodes, usageFailure } from '../../exit.ts';
import { renderDocument, renderFields, renderList, type Column } from '../../output/report.ts';
import { configChanges, type ConfigChangeOptions } from '../config-changes.ts';
import { exitCodeOf, runMoves, type RunMovesOptions } from '../partition/run-moves.ts';
import { hostPort } from './cluster-view.ts';
import { formatDiskSize } from './disk.ts';

const columns: readonly Column<BrokerRow>[] = [
  { header: 'broker', cell: ({ id }) => id, align: 'right' },
  { header: 'state', cell: ({ state }) => state },
  { header: 'leaders', cell: ({ leaderCount }) => leaderCount, align: 'right' },
  { header: 'replicas', cell: ({ replicaCount }) => replicaCount, align: 'right' },
  { header: 'disk', cell: ({ sizeBytes }) => formatDiskSize(sizeBytes), align: 'right' },
  { header: 'free', cell: ({ usableBytes }) => formatDiskSize(usableBytes), align: 'right' },
  { header: 'rack', cell: ({ rack }) => rack || '-' },
  { header: 'address', cell: hostPort },
];

export async function listBrokers(context: CommandContext): Promise<undefined> {
  const { cluster: settings } = context;
  const timeoutMs = responseTimeoutMs(settings);
  const { rows, unreachable } = await withAdmin(settings, (admin) => brokerOverview(admin, timeoutMs));
  await writeWithBackpressure(context.io.stdout, renderList(context.output ?? 'table', rows, columns));
  for (const broker of unreachable) {
    context.io.stderr.write(`${missingDataNote(settings, broker, 'disk usage')}\n`);
  }
  return undefined;
}

const settingColumns: readonly Column<SettingValue>[] = [
  { header: 'setting', cell: ({ name }) => name },
  { header: 'brokers', cell: ({ brokerIds }) => brokerIds.join(',') },
  { header: 'value', cell: ({ value }) => value || '-' },
];

export async function compareBrokers(context: CommandContext): Promise<undefined> {
  const { values, skipped } = await withAdmin(context.cluster, differingSettings);
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', values, settingColumns),
  );
  for (const id of skipped) context.io.stderr.write(`broker ${id} is fenced, so it was not compared\n`);
  return undefined;
}

export async function alterBrokers(
  context: CommandContext,
  _: readonly string[],
  { set = [], unset = [], dryRun = false }: ConfigChangeOptions,
): Promise<undefined> {
  const change = { resource: { type: 'broker', name: '' }, changes: configChanges(set, unset) } as const;
  await withAdmin(context.cluster, (admin) => admin.configs.alter(change, { validateOnly: dryRun }));
  const status = dryRun ? 'would be altered' : 'altered';
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', { status }, () => [`all brokers ${status}\n`]),
  );
  return undefined;
}

/** Returns the registered broker with this id. Throws if there is none. */
async function knownBroker(admin: Admin, text: string): Promise<BrokerInfo> {
  if (!/^\d{1,9}$/.test(text))
    throw usageFailure(`"${text}" is not a broker ID`, 'list them with `tidemark broker list`');
  return requireRegisteredBroker(admin, Number(text));
}

interface DrainOptions extends RunMovesOptions {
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
      const { places, plan } = await planEvacuation(admin, [id], responseTimeoutMs(context.cluster));
      return exitCodeOf(await evacuate(context, admin, id, { places, plan, options }), options);
    }
    return showLeaders(context, id, 'drained', await drainLeaders(admin, id));
  });
}

export async function undrainBroker(context: CommandContext, [name]: readonly string[]): Promise<undefined> {
  await withAdmin(context.cluster, async (admin) => {
    const { id } = await knownBroker(admin, name!);
    const leads = await restoreLeaders(admin, id);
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
  await writeWithBackpressure(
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
    `broker ${brokerId} still leads ${leaderCount} partitions that have no other in-sync replica on a healthy broker; see \`tidemark partition list\` and \`tidemark cluster health\`\n`,
  );
  return exitCodes.unhealthy;
}

interface Evacuation {
  readonly places: readonly SizedPartition[];
  readonly plan: readonly PlannedPartition[];
  readonly options: RunMovesOptions;
}

/** Drains the broker and moves its replicas. Returns true if it has none left. */
async function evacuate(
  context: CommandContext,
  admin: Admin,
  id: number,
  { places, plan, options }: Evacuation,
): Promise<boolean> {
  const drain = (): Promise<void> => setDrained(admin, id, true);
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
  options: RunMovesOptions,
): Promise<number | undefined> {
  if (from === to) throw usageFailure('a broker cannot replace itself');
  return withAdmin(context.cluster, async (admin) => {
    const [old, next] = [await knownBroker(admin, from!), await knownBroker(admin, to!)];
    const { places, plan } = await planReplacement(admin, old, next, responseTimeoutMs(context.cluster));
    const isDone = await evacuate(context, admin, old.id, { places, plan, options });
    if (isDone && options.dryRun !== true) {
      context.io.stderr.write(
        `broker ${old.id} holds no replicas; stop it, then: tidemark cluster unregister --id ${old.id}\n`,
      );
    }
    return exitCodeOf(isDone, options);
  });
}
