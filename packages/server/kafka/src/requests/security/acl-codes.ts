// Kafka's numbers for the fields of ACLs. Tidemark has the same names. An empty string stands for ANY in a
// filter. Names that Tidemark does not support are passed on, because `api` rejects them with a list of the
// supported ones.

import { aclOperations, aclPatternTypes, aclResourceTypes } from '@tidemark/core';
import type { Acl, AclOutput } from '@tidemark/messages';

const OTHER_RESOURCE_TYPES = ['delegation-token', 'user'];
const OTHER_OPERATIONS = ['create-tokens', 'describe-tokens', 'two-phase-commit'];
const RESOURCE_TYPES = ['unknown', '', ...aclResourceTypes, ...OTHER_RESOURCE_TYPES];
const PATTERN_TYPES = ['unknown', '', 'match', ...aclPatternTypes];
const OPERATIONS = ['unknown', '', ...aclOperations, ...OTHER_OPERATIONS];
const PERMISSIONS = ['unknown', '', 'deny', 'allow'];

const nameIn = (names: readonly string[], code: number): string => names[code] ?? `number ${code}`;

interface AclCodes {
  readonly resourceType: number;
  readonly resourceName: string | null;
  readonly patternType: number;
  readonly principal: string | null;
  readonly host: string | null;
  readonly operation: number;
  readonly permissionType: number;
}

/** Null stands for any name, principal or host. */
export const aclOf = (codes: AclCodes): AclOutput => ({
  resourceType: nameIn(RESOURCE_TYPES, codes.resourceType),
  resourceName: codes.resourceName ?? '',
  patternType: nameIn(PATTERN_TYPES, codes.patternType),
  principal: codes.principal ?? '',
  host: codes.host ?? '',
  operation: nameIn(OPERATIONS, codes.operation),
  permission: nameIn(PERMISSIONS, codes.permissionType),
});

interface FilterCodes {
  readonly resourceTypeFilter: number;
  readonly resourceNameFilter: string | null;
  readonly patternTypeFilter: number;
  readonly principalFilter: string | null;
  readonly hostFilter: string | null;
  readonly operation: number;
  readonly permissionType: number;
}

export interface AclSelection {
  readonly filter: AclOutput;
  /**
   * An additional predicate for the ACLs that `filter` finds. It is set only if the `api` package cannot
   * express Kafka's filter exactly.
   */
  readonly matches?: (acl: Acl) => boolean;
}

export function aclSelectionOf(wire: FilterCodes): AclSelection {
  const filter = aclOf({
    resourceType: wire.resourceTypeFilter,
    resourceName: wire.resourceNameFilter,
    patternType: wire.patternTypeFilter,
    principal: wire.principalFilter,
    host: wire.hostFilter,
    operation: wire.operation,
    permissionType: wire.permissionType,
  });
  // A Kafka filter with an empty string or an unsupported type matches no ACL. It cannot be passed on,
  // because in the `api` package an empty field matches every ACL.
  const isImpossible =
    [wire.resourceNameFilter, wire.principalFilter, wire.hostFilter].includes('') ||
    OTHER_RESOURCE_TYPES.includes(filter.resourceType) ||
    OTHER_OPERATIONS.includes(filter.operation);
  if (isImpossible) {
    return { filter: { ...filter, resourceType: '', patternType: '', operation: '' }, matches: () => false };
  }
  if (filter.patternType !== 'match') return { filter };
  // The pattern type MATCH selects every ACL that applies to the named resource, whether literal, wildcard or
  // prefixed (KIP-290).
  const name = filter.resourceName;
  return {
    filter: { ...filter, resourceName: '', patternType: '' },
    matches: ({ resourceName = '', patternType }) =>
      name === '' ||
      (patternType === 'prefixed' ? name.startsWith(resourceName) : [name, '*'].includes(resourceName)),
  };
}

export const aclCodes = (acl: Acl) => ({
  resourceType: RESOURCE_TYPES.indexOf(acl.resourceType!),
  resourceName: acl.resourceName!,
  patternType: PATTERN_TYPES.indexOf(acl.patternType!),
  principal: acl.principal!,
  host: acl.host!,
  operation: OPERATIONS.indexOf(acl.operation!),
  permissionType: PERMISSIONS.indexOf(acl.permission!),
});
