// Implements `tidemark quorum recover` and `rejoin`. Both run on the machine of a stopped node, with its
// settings.
import { OfflineDataDirectory, type DirectoryMetadataCopy, type RecoveryPlan } from '@tidemark/broker';
import {
  brokerConfigs,
  describeProblems,
  nodeRole,
  resolveConfig,
  type BrokerConfig,
} from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure } from '../../exit.ts';
import { renderDocument, renderTable, type Column } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';
import { configInputs, type NodeOptions } from '../server/server.ts';

/** How long to look for an active controller, in ms. */
const PROBE_MS = 3_000;
/** Number of partitions that the report lists by name, without `-o wide`. */
const NAMED = 10;

interface CopyRow {
  readonly nodeId: number;
  readonly directoryId: string;
  readonly isVoter: boolean;
  readonly lastTerm: number;
  readonly endOffset: number;
  readonly topicCount: number;
  readonly isSource: boolean;
  readonly path: string;
}

const columns: readonly Column<CopyRow>[] = [
  { header: 'node', cell: ({ nodeId }) => nodeId, align: 'right' },
  { header: 'role', cell: ({ isVoter }) => (isVoter ? 'voter' : 'observer') },
  { header: 'term', cell: ({ lastTerm }) => lastTerm, align: 'right' },
  { header: 'end', cell: ({ endOffset }) => endOffset, align: 'right' },
  { header: 'topics', cell: ({ topicCount }) => topicCount, align: 'right' },
  { header: 'best', cell: ({ isSource }) => (isSource ? 'yes' : '-') },
  { header: 'directory', cell: ({ directoryId }) => directoryId, wide: true },
  { header: 'path', cell: ({ path }) => path },
];

async function withStoppedNode(
  context: CommandContext,
  options: NodeOptions,
  work: (node: OfflineDataDirectory, config: BrokerConfig) => Promise<void>,
): Promise<undefined> {
  const resolved = resolveConfig(brokerConfigs, await configInputs(context, options));
  if (!resolved.ok) throw new CommandFailure(describeProblems(resolved.problems));
  const node = await OfflineDataDirectory.open(resolved.config);
  try {
    await work(node, resolved.config);
  } finally {
    await node.close();
  }
  return undefined;
}

export function recoverQuorum(
  context: CommandContext,
  directories: readonly string[],
  { dryRun = false, ...options }: NodeOptions & { readonly dryRun?: boolean },
): Promise<undefined> {
  return withStoppedNode(context, options, async (node, config) => {
    const self = config.get('node.id');
    if (!nodeRole(config).isController) {
      throw new CommandFailure(`node ${self} does not have the controller role`, {
        hint: 'run the command on a controller, and name a copy of this node’s directory',
      });
    }
    const copies = await node.readCopies(directories);
    const plan = node.plan(copies);
    if (!plan.ok) throw new CommandFailure(plan.message);
    await checkNoLeader(context);
    const rows = copies.map((copy) => rowOf(copy, plan));
    const { lostVoters, unseenBrokers, partitionsAtRisk, excluded } = plan;
    const document = { copies: rows, lostVoters, unseenBrokers, partitionsAtRisk, excluded };
    await writeWithBackpressure(
      context.io.stdout,
      renderDocument(context.output ?? 'table', document, (wide) => [
        renderTable(rows, columns, { wide }),
        risks(plan, wide),
      ]),
    );
    if (dryRun) return;
    const from = plan.source.replica.nodeId;
    await confirm(
      context,
      `Make node ${self} the only voter, with the metadata of node ${from}? This cannot be undone.`,
    );
    await node.recover(plan);
    context.io.stderr.write(nextSteps(self, plan));
  });
}

/**
 * Throws if an active controller responds, because a recovery would exclude the nodes of that working quorum
 * from the cluster.
 */
async function checkNoLeader({ cluster, io }: CommandContext): Promise<void> {
  const timeoutMs = cluster.patient ? cluster.timeoutMs : PROBE_MS;
  const quorum = await withAdmin(cluster, (admin) => admin.cluster.describeQuorum({ timeoutMs })).catch(
    (error: unknown) => {
      if (!(error instanceof TidemarkError && error.retriable)) throw error;
      io.stderr.write(`no active controller responds at ${cluster.brokers.join(', ')}\n`);
      return undefined;
    },
  );
  if (quorum === undefined) return;
  throw new CommandFailure(`the quorum works: node ${quorum.leaderId} is the active controller`, {
    hint: 'start this node; a voter with an empty disk regains its vote by itself',
  });
}

function rowOf(copy: DirectoryMetadataCopy, { source }: RecoveryPlan): CopyRow {
  const { replica, end, image, directory } = copy;
  return {
    ...replica,
    isVoter: source.voters.some(({ directoryId }) => directoryId === replica.directoryId),
    lastTerm: end.term,
    endOffset: end.endOffset,
    topicCount: image.topicCount,
    isSource: copy === source,
    path: directory,
  };
}

function risks(
  { source, lostVoters, unseenBrokers, partitionsAtRisk, excluded }: RecoveryPlan,
  wide: boolean,
): string {
  const shown = wide ? partitionsAtRisk : partitionsAtRisk.slice(0, NAMED);
  const more = partitionsAtRisk.length - shown.length;
  const lines = [
    'What could be lost:',
    `- Metadata changes after offset ${source.end.endOffset}: topics, settings, users, ACLs, and changes of leaders and in-sync replicas.`,
    '  If a replica fell out of sync in these changes and leads now, the records that it missed are lost too.',
    ...listed(
      lostVoters,
      (ids) =>
        `- Voters without a copy here: ${ids}. If their disks can be repaired, start them instead: nothing is lost then.`,
    ),
    ...listed(
      unseenBrokers,
      (ids) =>
        `- Brokers without a copy here: ${ids}. If one still has its disk, name its directory: it may have newer metadata.`,
    ),
    ...listed(
      shown,
      (names) =>
        `- Records of partitions with in-sync replicas only on those brokers: ${names}${more > 0 ? ` and ${more} more (-o wide)` : ''}.`,
    ),
    ...listed(
      excluded,
      (ids) =>
        `- Nodes that are excluded because of another recovery: ${ids}. They will need \`tidemark quorum rejoin\`.`,
    ),
  ];
  return `${lines.join('\n')}\n`;
}

function listed(items: readonly (number | string)[], line: (list: string) => string): readonly string[] {
  return items.length === 0 ? [] : [line(items.join(', '))];
}

function nextSteps(self: number, { source }: RecoveryPlan): string {
  const others = source.voters.filter(({ nodeId }) => nodeId !== self);
  return [
    `Node ${self} is the only voter now. Next:`,
    `1. Start node ${self}, then the other nodes, each with the directory that it has or an empty one.`,
    '2. Add the other controllers as voters. Until then, the loss of this disk loses the quorum again.',
    ...others.map(({ nodeId }) => `     tidemark quorum add-voter --node ${nodeId}`),
    '3. Run `tidemark cluster health`, and repeat recent changes of topics, settings, users and ACLs.',
    '',
  ].join('\n');
}

export function rejoinQuorum(
  context: CommandContext,
  _args: readonly string[],
  { backup, ...options }: NodeOptions & { readonly backup: string },
): Promise<undefined> {
  return withStoppedNode(context, options, async (node, config) => {
    const self = config.get('node.id');
    if (!(await node.isExcluded())) {
      throw new CommandFailure(`no recovery has excluded node ${self}`, { hint: 'start the node' });
    }
    await node.rejoin(backup);
    await writeWithBackpressure(
      context.io.stdout,
      `Copied ${node.directory} to ${backup}. Start node ${self}: it joins the cluster, and removes the topics and records that the cluster does not have.\n`,
    );
  });
}
