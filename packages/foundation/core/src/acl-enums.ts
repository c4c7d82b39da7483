// The values of the fields of ACLs: Kafka's names in lower case, with hyphens.

export const aclResourceTypes = ['topic', 'group', 'cluster', 'transactional-id'] as const;
export type AclResourceType = (typeof aclResourceTypes)[number];

/** `literal` matches this name, or all names if it is `*`. `prefixed` matches all names with this prefix. */
export const aclPatternTypes = ['literal', 'prefixed'] as const;

export const aclOperations = [
  'all',
  'read',
  'write',
  'create',
  'delete',
  'alter',
  'describe',
  'cluster-action',
  'describe-configs',
  'alter-configs',
  'idempotent-write',
] as const;
export type AclOperation = (typeof aclOperations)[number];

export const aclPermissions = ['allow', 'deny'] as const;

const words = {
  resourceType: aclResourceTypes,
  patternType: aclPatternTypes,
  operation: aclOperations,
  permission: aclPermissions,
} as const;

/**
 * Describes the first unknown value. Undefined if there is none. Fields that are absent or empty are not
 * checked.
 */
export function validateAclEnums(acl: { readonly [Field in keyof typeof words]?: string }):
  | string
  | undefined {
  for (const [field, allowed] of Object.entries(words)) {
    const word = acl[field as keyof typeof words] ?? '';
    if (word !== '' && !(allowed as readonly string[]).includes(word)) {
      return `${JSON.stringify(word)} is not one of ${allowed.join(', ')}`;
    }
  }
  return undefined;
}
