// Access control data in the metadata: SCRAM credentials, ACLs and client quotas. Each value determines its
// key, and a later value with the same key replaces the earlier one.

import { optional, struct, text, type FieldsOf, type CodecValue } from '@tidemark/codec';
import {
  aclOperations,
  aclPatternTypes,
  aclPermissions,
  aclResourceTypes,
  scramMechanisms,
  type ScramMechanism,
} from '@tidemark/core';
import { int32, int64, copiedBytes, enumOf } from './field-codecs.ts';
import { ImageTable, type ImageTables } from './image/image-table.ts';
import type { PersistentMap } from './image/persistent-map.ts';
import {
  type Namespace,
  namespaceTable,
  type NamespaceUser,
  namespaceUserTable,
} from './namespaces/namespace-tables.ts';

export const scramName = {
  /**
   * Empty for the decoy credential. Its salt is the secret from which salts for unknown users are derived.
   */
  user: text,
  mechanism: enumOf(...scramMechanisms),
};
export type ScramName = FieldsOf<typeof scramName>;

export const scramSecret = {
  salt: copiedBytes,
  storedKey: copiedBytes,
  serverKey: copiedBytes,
  iterations: int32(),
};
/**
 * The server's part of a SCRAM credential (RFC 5802). It can verify the password, but does not allow a login.
 */
export const scramCredentialFields = struct({ ...scramName, ...scramSecret });
export type ScramCredential = CodecValue<typeof scramCredentialFields>;

export const previousScramSecret = {
  ...scramSecret,
  /** Milliseconds since the Unix epoch, by the broker's clock. The old password is rejected from then on. */
  expiresAtMs: int64(),
};
/**
 * The credential replaced by a rotation. It has the same salt and iteration count as the current one; see
 * `rotateScramCredentials`.
 */
export type PreviousScramCredential = FieldsOf<typeof scramName & typeof previousScramSecret>;

/** The only resource of type `cluster`, with Kafka's name. */
export const CLUSTER_RESOURCE = 'kafka-cluster';

export const aclFields = {
  resourceType: enumOf(...aclResourceTypes),
  resourceName: text,
  patternType: enumOf(...aclPatternTypes),
  /** `User:name`, or `User:*` for all users. */
  principal: text,
  /** The client's address, or `*`. */
  host: text,
  operation: enumOf(...aclOperations),
  permission: enumOf(...aclPermissions),
};
export type AclBinding = FieldsOf<typeof aclFields>;

export const quotaNames = [
  'producer_byte_rate',
  'consumer_byte_rate',
  'request_percentage',
  'controller_mutation_rate',
  'connection_creation_rate',
] as const;
export type QuotaName = (typeof quotaNames)[number];
export const quotaName = enumOf(...quotaNames);

/** The only quota that applies to IP addresses. All other quotas apply to users and clients (KIP-612). */
export const IP_QUOTA = 'connection_creation_rate';

/**
 * An absent field matches any value. An empty string stands for every user or client ID that has no quota of
 * its own (Kafka's `<default>`).
 */
export const quotaEntityFields = { user: optional(text), clientId: optional(text) };
/** The entity that a quota applies to: a user, a client ID or both, or an IP address. */
export interface QuotaEntity extends FieldsOf<typeof quotaEntityFields> {
  readonly ip?: string | undefined;
}

/** Returns only the entity's fields. */
export const quotaEntity = ({ user, clientId, ip }: QuotaEntity) => ({
  ...(user === undefined ? {} : { user }),
  ...(clientId === undefined ? {} : { clientId }),
  ...(ip === undefined ? {} : { ip }),
});

export interface ClientQuota extends QuotaEntity {
  /** Contains at least one value. */
  readonly values: ReadonlyMap<QuotaName, number>;
}

export interface AccessImage {
  readonly scram: PersistentMap<string, ScramCredential>;
  /**
   * The credentials that password rotations have replaced. Every key of this map is also a key of `scram`. An
   * expired credential stays until the user's credential changes.
   */
  readonly previousScram: PersistentMap<string, PreviousScramCredential>;
  readonly acls: PersistentMap<string, AclBinding>;
  readonly quotas: PersistentMap<string, ClientQuota>;
  readonly namespaces: PersistentMap<string, Namespace>;
  /** Map from principal to the user's namespace membership. */
  readonly namespaceUsers: PersistentMap<string, NamespaceUser>;
}

/** Whether a decision of the authorizer may have changed. */
export const havePermissionsChanged = (now: AccessImage, before: AccessImage): boolean =>
  now.acls !== before.acls ||
  now.namespaces !== before.namespaces ||
  now.namespaceUsers !== before.namespaceUsers;

// The separator must not occur in the parts. The handlers reject names with control characters.
export const scramKey = ({ user, mechanism }: ScramName): string => `${mechanism}\0${user}`;

export const aclKey = (acl: AclBinding): string =>
  [
    acl.resourceType,
    acl.resourceName,
    acl.patternType,
    acl.principal,
    acl.host,
    acl.operation,
    acl.permission,
  ].join('\0');

const part = (name: string | undefined): string => (name === undefined ? '-' : `=${name}`);
export const quotaKey = ({ user, clientId, ip }: QuotaEntity): string =>
  `${part(user)}\0${part(clientId)}${ip === undefined ? '' : `\0=${ip}`}`;

export const scramTable = new ImageTable<ScramCredential>('scram', scramKey);
export const previousScramTable = new ImageTable<PreviousScramCredential>('previousScram', scramKey);
export const aclTable = new ImageTable<AclBinding>('acls', aclKey);
export const quotaTable = new ImageTable<ClientQuota>('quotas', quotaKey);

export function accessImageOf(tables: ImageTables): AccessImage {
  return {
    scram: scramTable.of({ tables }),
    previousScram: previousScramTable.of({ tables }),
    acls: aclTable.of({ tables }),
    quotas: quotaTable.of({ tables }),
    namespaces: namespaceTable.of({ tables }),
    namespaceUsers: namespaceUserTable.of({ tables }),
  };
}

export const EMPTY_ACCESS_IMAGE: AccessImage = accessImageOf({});

/** Key of the decoy credential; see `ScramCredential.user`. */
export const DECOY_CREDENTIAL_KEY = scramKey({ user: '', mechanism: 'SCRAM-SHA-256' });

/** Returns the user's credential, but never the decoy. */
export function scramCredential(
  { scram }: AccessImage,
  user: string,
  mechanism: ScramMechanism,
): ScramCredential | undefined {
  return user === '' ? undefined : scram.get(scramKey({ user, mechanism }));
}

/** Credentials accepted at `wallMs`: the current one, and the previous one until its overlap ends. */
export function acceptedScramCredentials(
  access: AccessImage,
  user: string,
  mechanism: ScramMechanism,
  wallMs: number,
): readonly [current: ScramCredential | undefined, previous: PreviousScramCredential | undefined] {
  const current = scramCredential(access, user, mechanism);
  return [current, current && previousScramCredential(access, user, mechanism, wallMs)];
}

/** The credential replaced by the last rotation, if its password is still accepted at `wallMs`. */
export function previousScramCredential(
  { previousScram }: AccessImage,
  user: string,
  mechanism: ScramMechanism,
  wallMs: number,
): PreviousScramCredential | undefined {
  const previous = previousScram.get(scramKey({ user, mechanism }));
  return previous === undefined || previous.expiresAtMs <= wallMs ? undefined : previous;
}
