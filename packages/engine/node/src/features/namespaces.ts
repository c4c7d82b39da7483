// Namespaces: their limits, and the deletion of their groups and transactional IDs. The authorizer in `api`
// keeps their users apart. Their limiter also measures the stored state of the whole cluster.
import { NamespaceContents, StateLimiter, type StateMemory } from '@tidemark/coordinators';
import type { Feature, FeatureContext } from './feature.ts';
import type { GroupServices } from './groups.ts';
import type { ScheduleServices } from './schedules.ts';
import type { TransactionServices } from './transactions.ts';

export interface NamespaceServices {
  readonly namespaces: { readonly limiter: StateLimiter; readonly contents: NamespaceContents };
  readonly stateMemory: StateMemory;
}

export function openNamespaces(
  { calls, metadata, onError, replicas, stateMemory }: FeatureContext,
  { groups }: GroupServices,
  { transactions }: TransactionServices,
  { scheduleCoordinator: schedules }: ScheduleServices,
): Feature<NamespaceServices> {
  const limiter = new StateLimiter({
    ...calls,
    memory: stateMemory,
    replicas,
    groups,
    transactions,
    schedules,
    onError,
  });
  const contents = new NamespaceContents({ ...calls, groups, transactions });
  const startIfUsed = (): void => {
    if (metadata.image.access.namespaces.size === 0) return;
    groups.useAdmission((groupId, isNew) => limiter.admit('groups', groupId, isNew));
    transactions.useAdmission((id, isNew) => limiter.admit('transactionalIds', id, isNew));
  };
  startIfUsed();
  const stopListening = metadata.onImage(startIfUsed);
  return {
    services: { namespaces: { limiter, contents }, stateMemory },
    close: () => {
      stopListening();
      contents.close();
      return limiter.close();
    },
  };
}
