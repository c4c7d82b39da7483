// Formats cluster descriptions and health reports as text, within 80 columns where possible. Pure functions.
import type { ClusterDescription, ClusterHealth, ClusterSummary, NodeInfo } from '@tidemark/client/admin';
import { brokerState, nodeAddress } from '@tidemark/operations';
import { formatAge } from '../../output/quantity.ts';
import { renderFields, renderTable, type Column } from '../../output/report.ts';
import { CONTROL_CHARACTERS } from '../../output/table.ts';
import { hangingIndent } from '../../output/wrap.ts';

interface NodeRow extends NodeInfo {
  readonly controller: boolean;
}

export function hostPort({ host, port }: { readonly host: string; readonly port: number }): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

const nodeColumns: readonly Column<NodeRow>[] = [
  { header: 'node', cell: ({ id, controller }) => `${id}${controller ? '*' : ''}` },
  { header: 'roles', cell: ({ roles }) => (roles.length === 0 ? '-' : roles.join(',')) },
  { header: 'quorum', cell: ({ controller, membership }) => (controller ? 'leader' : membership) },
  { header: 'state', cell: (node) => (node.roles.includes('broker') ? brokerState(node) : '-') },
  { header: 'rack', cell: ({ rack }) => (rack === '' ? '-' : rack) },
  { header: 'address', cell: (node) => nodeAddress(node) ?? '-' },
  { header: 'epoch', cell: ({ brokerEpoch }) => (brokerEpoch < 0 ? '-' : brokerEpoch), wide: true },
  {
    header: 'listeners',
    cell: ({ endpoints }) => endpoints.map((each) => `${each.name}://${hostPort(each)}`).join(','),
    wide: true,
  },
];

const hostColumn: Column<NodeRow> = { header: 'host', cell: ({ hostId }) => hostId || '-' };

export function clusterView(cluster: ClusterDescription, wide: boolean): readonly string[] {
  const rows = cluster.nodes.map((node) => ({ ...node, controller: node.id === cluster.controllerId }));
  const hasHosts = rows.some(({ hostId }) => hostId !== '');
  return [
    renderFields([
      ['cluster', cluster.clusterId],
      ['controller', cluster.controllerId < 0 ? 'none' : cluster.controllerId],
      ['topics', cluster.topicCount],
      ['partitions', cluster.partitionCount],
      ['offline', cluster.offlinePartitionCount],
      ['under min isr', cluster.underMinIsrPartitionCount],
      ['under-replicated', cluster.underReplicatedPartitionCount],
      ...cluster.features.map(({ name, level }) => [name, level] as const),
      ['version', cluster.version],
    ]),
    renderTable(rows, hasHosts ? nodeColumns.toSpliced(1, 0, hostColumn) : nodeColumns, { wide }),
  ];
}

function summaryFields(summary: ClusterSummary, nowMs: number): readonly (readonly [string, string])[] {
  const {
    brokerCount,
    unavailableBrokerIds: down,
    movingPartitionCount: moving,
    backupTimestampMs,
  } = summary;
  const brokers = (prefix: string, ids: readonly number[]): string =>
    ids.length === 0 ? '' : `${prefix} ${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`;
  const route = brokers(' from', summary.sourceBrokerIds) + brokers(' to', summary.targetBrokerIds);
  const noBackup = summary.hasBucket ? 'none yet' : 'none, because the cluster has no bucket';
  return [
    ['brokers', `${brokerCount - down.length} of ${brokerCount} up${brokers('; down:', down)}`],
    ['moves', moving === 0 ? 'none' : `${moving} ${moving === 1 ? 'partition' : 'partitions'}${route}`],
    ['backup', backupTimestampMs < 0 ? noBackup : `${formatAge(Math.max(0, nowMs - backupTimestampMs))} ago`],
  ];
}

/** A drained broker is listed, but is not a problem. */
export function healthView(
  health: ClusterHealth & { readonly drainedBrokers?: readonly number[] },
  nowMs: number,
): readonly string[] {
  const { healthy, complete, controllerId, nodeId, reasons, notes, drainedBrokers = [] } = health;
  const clean = (text: string): string => text.replace(CONTROL_CHARACTERS, '\ufffd');
  return [
    renderFields([
      ['health', healthy ? 'ok' : 'UNHEALTHY'],
      ['controller', controllerId < 0 ? 'none' : controllerId],
      ...(health.summary === undefined ? [] : summaryFields(health.summary, nowMs)),
      ...(complete ? [] : [['source', `node ${nodeId}, which is not the controller`] as const]),
    ]),
    ...reasons.map(
      ({ severity, detail, remedy, command }) =>
        hangingIndent(severity.toUpperCase().padEnd(10), clean(detail)) +
        hangingIndent('          ', clean(remedy)) +
        // Not wrapped, so that the command can be copied.
        (command === '' ? '' : `    next: ${clean(command)}\n`),
    ),
    ...notes.map((note) => hangingIndent('NOTE'.padEnd(10), clean(note))),
    ...drainedBrokers.map(
      (id) =>
        hangingIndent('NOTE'.padEnd(10), `broker ${id} is drained and gets no new leaders or replicas`) +
        `    to end this: tidemark broker undrain ${id}\n`,
    ),
  ];
}
