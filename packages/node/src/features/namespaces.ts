// Namespaces: their storage limit, and their groups and transactional IDs. The authorizer in `api` keeps their users apart.
import { NamespaceContents, NamespaceStorage } from '@tidemark/coordinators';
import type { Feature, FeatureContext } from './feature.ts';
import type { GroupServices } from './groups.ts';
import type { TransactionServices } from './transactions.ts';

export interface NamespaceServices {
  readonly namespaces: { readonly storage: NamespaceStorage; readonly contents: NamespaceContents };
}

export function openNamespaces(
  { calls, metadata, onError, replicas }: FeatureContext,
  { groups }: GroupServices,
  { transactions }: TransactionServices,
): Feature<NamespaceServices> {
  const storage = new NamespaceStorage({ ...calls, replicas, onError });
  const contents = new NamespaceContents({ ...calls, groups, transactions });
  const startIfUsed = (): void => {
    if (metadata.image.access.namespaces.size === 0) return;
    storage.start();
    replicas.useStorageLimit(storage);
  };
  startIfUsed();
  const stopListening = metadata.onImage(startIfUsed);
  return {
    services: { namespaces: { storage, contents } },
    close: () => {
      stopListening();
      contents.close();
      return storage.close();
    },
  };
}
