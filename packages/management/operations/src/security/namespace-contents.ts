// Lists what a namespace holds, and what its deletion removes.
import type { Admin } from '@tidemark/client/admin';
import { localName } from '@tidemark/core';

/** The resources of a namespace, named without the namespace prefix. */
export interface NamespaceContents {
  readonly topics: readonly string[];
  readonly groups: readonly string[];
  readonly transactionalIds: readonly string[];
  /** False if a broker has not listed its groups or transactional IDs. */
  readonly complete: boolean;
}

/** The option `namespace` of `admin` must be this namespace or unset. `timeoutMs` applies to each broker. */
export async function namespaceContents(
  admin: Admin,
  namespace: string,
  options: { readonly timeoutMs?: number } = {},
): Promise<NamespaceContents> {
  const [topics, groups, configured, transactions] = await Promise.all([
    admin.topics.listNames(),
    admin.groups.list([], options),
    admin.configs.listGroups(),
    admin.transactions.list({}, options),
  ]);
  const prefix = admin.namespaces.current === undefined ? namespace : undefined;
  const own = (names: readonly string[]): string[] => names.flatMap((name) => localName(prefix, name) ?? []);
  return {
    topics: own(topics),
    groups: own([...new Set([...groups.groups.map(({ groupId }) => groupId), ...configured])]).sort(),
    transactionalIds: own(transactions.transactions.map(({ transactionalId }) => transactionalId)),
    complete: groups.incomplete.length + transactions.incomplete.length === 0,
  };
}
