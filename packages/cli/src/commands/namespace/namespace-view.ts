// Formats namespaces for people.
import type { NamespaceDescription } from '@tidemark/client/admin';
import type { NamespaceContents } from '@tidemark/operations';
import { formatBytes } from '../../output/quantity.ts';
import { type Column, renderFields } from '../../output/report.ts';

export type NamespaceReport = NamespaceDescription & NamespaceContents;

const MAX_SHOWN = 20;

function formatNames(names: readonly string[], max = MAX_SHOWN): string {
  const more = names.length > max ? ` and ${names.length - max} more` : '';
  return names.length === 0 ? '-' : names.slice(0, max).join(', ') + more;
}

const usage = (used: number, limit: number | undefined, format: (value: number) => string): string =>
  limit === undefined ? format(used) : `${format(used)} of ${format(limit)}`;

const partitions = ({ partitionCount, limits }: NamespaceDescription) =>
  usage(partitionCount, limits.maxPartitions, String);
const storage = ({ storageBytes, limits }: NamespaceDescription) =>
  usage(storageBytes, limits.maxStorageBytes, formatBytes);
const rate = (limit: number | undefined) =>
  limit === undefined ? '-' : `${formatBytes(limit)}/s per broker`;
const settings = (defaults: NamespaceDescription['topicDefaults']) =>
  formatNames(
    Object.entries(defaults).map((entry) => entry.join('=')),
    Infinity,
  );

function state({ deleting, anonymousListeners: open }: NamespaceDescription): string {
  if (deleting) return 'deletion is not complete';
  return open.length === 0 ? 'active' : `not isolated: no authentication on ${open.join(', ')}`;
}

export const namespaceColumns: readonly Column<NamespaceDescription>[] = [
  { header: 'namespace', cell: ({ name }) => name },
  { header: 'users', cell: ({ users }) => users.length, align: 'right' },
  { header: 'topics', cell: ({ topicCount }) => topicCount, align: 'right' },
  { header: 'partitions', cell: partitions, align: 'right' },
  { header: 'storage', cell: storage, align: 'right' },
  { header: 'state', cell: state },
];

export function renderNamespace(report: NamespaceReport, wide: boolean): string {
  const { limits } = report;
  const names = (all: readonly string[]): string => formatNames(all, wide ? Infinity : MAX_SHOWN);
  const missing = report.complete ? '' : ' (not all brokers have responded)';
  return renderFields([
    ['namespace', report.name],
    ['state', state(report)],
    ['users', names(report.users)],
    ['topics', names(report.topics)],
    ['groups', names(report.groups) + missing],
    ['transactional IDs', names(report.transactionalIds) + missing],
    ['partitions', partitions(report)],
    ['storage', storage(report)],
    ['group limit', limits.maxGroups ?? '-'],
    ['transactional ID limit', limits.maxTransactionalIds ?? '-'],
    ['write limit', rate(limits.producerByteRate)],
    ['read limit', rate(limits.consumerByteRate)],
    ['connection limit', limits.maxConnections === undefined ? '-' : `${limits.maxConnections} per broker`],
    ['topic defaults', settings(report.topicDefaults)],
    ['group defaults', settings(report.groupDefaults)],
  ]);
}
