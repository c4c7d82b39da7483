// Namespaces and their users in the metadata image.
import { type CodecValue, type FieldCodec, type FieldsOf, flag, optional, struct } from '@tidemark/codec';
import { int64, textMap } from '../field-codecs.ts';
import { ImageTable } from '../image/image-table.ts';

export const limitFields = (value: FieldCodec<number>) => ({
  maxPartitions: optional(value),
  /** The limit for the stored bytes of the namespace. Only one replica of each partition is counted. */
  maxStorageBytes: optional(value),
  maxGroups: optional(value),
  maxTransactionalIds: optional(value),
  /** This and the following limits apply to each broker. */
  producerByteRate: optional(value),
  consumerByteRate: optional(value),
  maxConnections: optional(value),
});

const limits = struct(limitFields(int64()));
export type NamespaceLimits = CodecValue<typeof limits>;
export const namespaceLimitNames = Object.keys(limitFields(int64())) as readonly (keyof NamespaceLimits)[];

export const namespaceFields = {
  limits,
  /** Settings that are copied to each new topic in the namespace. */
  topicDefaults: textMap,
  /** Settings that apply to each group in the namespace, unless the group overrides them. */
  groupDefaults: textMap,
  /** The deletion of the namespace has begun and cannot be undone. It has no users. */
  isDeleting: flag,
};

export interface Namespace extends FieldsOf<typeof namespaceFields> {
  readonly name: string;
}

export interface NamespaceUser {
  readonly principal: string;
  /**
   * The user's namespace, or null for a former member, who is locked out. The lock is needed because the
   * user's certificate or token may still be valid, and without ACLs a user outside of namespaces has access
   * to everything.
   */
  readonly namespace: string | null;
}

export const namespaceTable = new ImageTable<Namespace>('namespaces', ({ name }) => name);
export const namespaceUserTable = new ImageTable<NamespaceUser>(
  'namespaceUsers',
  ({ principal }) => principal,
);
