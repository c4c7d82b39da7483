// What namespaces use on one broker: in the partitions that it leads, and in its coordinators.
import { type CodecValue, integer, struct, text } from '@tidemark/codec';
import type { CallContext, ReplicaManager } from '@tidemark/replica';
import type { GroupCoordinator } from '../group/index.ts';
import type { ScheduleCoordinator } from '../schedule/index.ts';
import type { TransactionCoordinator } from '../transaction/index.ts';

const amount = integer(Number.MAX_SAFE_INTEGER);
export const usageCodec = struct({
  namespace: text,
  storageBytes: amount,
  groups: amount,
  transactionalIds: amount,
});
export type NamespaceUsage = CodecValue<typeof usageCodec>;
export type Resource = Exclude<keyof NamespaceUsage, 'namespace'>;

export interface UsageSources extends Pick<CallContext, 'self' | 'image'> {
  readonly replicas: Pick<ReplicaManager, 'partition'>;
  readonly groups: Pick<GroupCoordinator, 'groupIds'>;
  readonly transactions: Pick<TransactionCoordinator, 'list' | 'remove'>;
  readonly schedules: Pick<ScheduleCoordinator, 'sizes'>;
}

/** Groups and transactional IDs are counted only while a namespace limits them. */
export function localUsage(sources: UsageSources): readonly NamespaceUsage[] {
  const { self, replicas, groups, transactions, schedules } = sources;
  const image = sources.image();
  const limits = Array.from(image.access.namespaces.values(), (namespace) => namespace.limits);
  if (limits.length === 0) return [];
  const totals = new Map<string, Record<Resource, number>>();
  const add = (name: string, resource: Resource, used: number): void => {
    const namespace = image.namespaceOf(name)?.name;
    if (namespace === undefined) return;
    const total = totals.get(namespace) ?? { storageBytes: 0, groups: 0, transactionalIds: 0 };
    total[resource] += used;
    totals.set(namespace, total);
  };
  for (const { name, partitions } of image.topics()) {
    for (const { partition, leader } of partitions) {
      if (leader === self) add(name, 'storageBytes', replicas.partition(name, partition)?.log.sizeBytes ?? 0);
    }
  }
  for (const { topicId, sizeBytes } of schedules.sizes())
    add(image.topicById(topicId)?.name ?? '', 'storageBytes', sizeBytes);
  if (limits.some(({ maxGroups }) => maxGroups !== undefined)) {
    for (const groupId of groups.groupIds()) add(groupId, 'groups', 1);
  }
  if (limits.some(({ maxTransactionalIds }) => maxTransactionalIds !== undefined)) {
    for (const { transactionalId } of transactions.list().transactions)
      add(transactionalId, 'transactionalIds', 1);
  }
  return Array.from(totals, ([namespace, total]) => ({ namespace, ...total }));
}
