// Metrics of namespaces.
import { isBrokerContext, type NodeContext } from '@tidemark/api';
import type { AddGauge } from './gauge.ts';

export function addNamespaceGauges(add: AddGauge, context: NodeContext): void {
  if (!isBrokerContext(context)) return;
  const { metadata, namespaces } = context;
  add(
    'tidemark_namespace_storage_bytes',
    'Size of the partitions of a namespace that this broker leads, and of the scheduled records that it coordinates.',
    ['name'],
    () =>
      namespaces.limiter
        .localUsage()
        .map(({ namespace, storageBytes }) => ({ labels: { name: namespace }, value: storageBytes })),
  );
  add(
    'tidemark_namespace_storage_limit_bytes',
    'The storage limit of a namespace, for all brokers together.',
    ['name'],
    () =>
      [...metadata.image.access.namespaces.values()].flatMap(({ name, limits: { maxStorageBytes: value } }) =>
        value === undefined ? [] : [{ labels: { name }, value }],
      ),
  );
}
