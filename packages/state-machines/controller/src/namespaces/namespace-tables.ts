// Namespaces and their users in the metadata image.
import { type CodecValue, type FieldCodec, type FieldsOf, flag, optional, struct } from '@tidemark/codec';
import { int64, textMap } from '../field-codecs.ts';
import { ImageTable } from '../image/image-table.ts';

export const limitFields = (value: FieldCodec<number>) => ({
  maxPartitions: optional(value),
  /** One replica of each partition counts. */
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
  /** Copied to new topics. */
  topicDefaults: textMap,
  /** Apply to groups without their own override. */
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
   * Null for a former user, who is locked. Its certificate or token may still be valid, and without ACLs a user outside of namespaces has access to
   * everything.
   */
  readonly namespace: string | null;
}

export const namespaceTable = new ImageTable<Namespace>('namespaces', ({ name }) => name);
export const namespaceUserTable = new ImageTable<NamespaceUser>(
  'namespaceUsers',
  ({ principal }) => principal,
);
