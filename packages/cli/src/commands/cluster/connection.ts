// Implements `tidemark connection ...`.
import type { ConnectionInfo } from '@tidemark/client/admin';
import { hostAndPort } from '@tidemark/config';
import { missingDataNote, responseTimeoutMs } from '../../broker-responses.ts';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { exitCodes } from '../../exit.ts';
import { formatBytes, formatMs } from '../../output/quantity.ts';
import { renderList, type Column } from '../../output/report.ts';

interface ListOptions {
  readonly principal?: string;
  readonly client?: string;
  readonly topic?: string;
  readonly group?: string;
}

const SHOWN_TOPICS = 3;

const columns: readonly Column<ConnectionInfo>[] = [
  { header: 'id', cell: ({ id }) => id },
  { header: 'principal', cell: ({ principal }) => principal || '-' },
  { header: 'address', cell: ({ host, port }) => hostAndPort(host, port) },
  { header: 'client id', cell: ({ clientId }) => clientId || '-' },
  { header: 'software', cell: (each) => `${each.softwareName} ${each.softwareVersion}`.trim() || '-' },
  { header: 'broker', cell: ({ brokerId }) => brokerId, align: 'right', wide: true },
  { header: 'listener', cell: ({ listenerName }) => listenerName, wide: true },
  {
    header: 'age',
    cell: (each) => formatMs(Math.max(0, Date.now() - each.connectTimestampMs)),
    align: 'right',
    wide: true,
  },
  { header: 'groups', cell: ({ groupIds }) => groupIds.join(', ') || '-' },
  { header: 'reads', cell: (each) => busiestTopics(each, 'readBytes') },
  { header: 'writes', cell: (each) => busiestTopics(each, 'writtenBytes') },
];

function busiestTopics({ topics }: ConnectionInfo, bytes: 'readBytes' | 'writtenBytes'): string {
  const used = topics.filter((each) => each[bytes] > 0).sort((one, other) => other[bytes] - one[bytes]);
  const shown = used
    .slice(0, SHOWN_TOPICS)
    .map((each) => `${each.topic || 'other topics'} (${formatBytes(each[bytes])})`);
  if (used.length > SHOWN_TOPICS) shown.push(`${used.length - SHOWN_TOPICS} more`);
  return shown.join(', ') || '-';
}

export async function listConnections(
  { cluster, io, output }: CommandContext,
  _: readonly string[],
  { principal, client, topic, group }: ListOptions,
): Promise<number | undefined> {
  const { connections, unreachable } = await withAdmin(cluster, (admin) =>
    admin.cluster.listConnections({
      principal: principal === undefined || principal.includes(':') ? principal : `User:${principal}`,
      clientId: client,
      topic,
      groupId: group,
      timeoutMs: responseTimeoutMs(cluster),
    }),
  );
  const denied = unreachable.find(({ error }) => error.error === 'CLUSTER_AUTHORIZATION_FAILED');
  if (denied !== undefined) throw denied.error;
  await writeWithBackpressure(io.stdout, renderList(output ?? 'table', connections, columns));
  for (const each of unreachable) io.stderr.write(`${missingDataNote(cluster, each, 'the list')}\n`);
  return unreachable.length === 0 ? undefined : exitCodes.unhealthy;
}

export async function closeConnection(
  { cluster, io }: CommandContext,
  [id]: readonly string[],
): Promise<undefined> {
  await withAdmin(cluster, (admin) => admin.cluster.closeConnection(id!));
  io.stderr.write(`closed connection ${id!}\n`);
  return undefined;
}
