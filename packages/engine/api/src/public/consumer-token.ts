// The token with which a consumer resumes, or acknowledges records in a transaction.

import { integer, listOf, struct, text } from '@tidemark/codec';
import { MAX_INT32 } from '@tidemark/core';
import { tokenCodec } from './token-codec.ts';

/**
 * A subscribed topic as the client knows it. Hashes keep the token small, because each transaction has it.
 */
export interface KnownTopic {
  readonly nameHash: number;
  readonly idHash: number;
}

export interface ConsumerToken {
  readonly groupId: string;
  /** The ID of the static member (KIP-345), which stays the same when the consumer resumes. */
  readonly instanceId: string;
  /** Each stream has its own member ID, so the coordinator can fence a stream that was replaced. */
  readonly memberId: string;
  /** The broker that serves the stream. */
  readonly brokerId: number;
  readonly topics: readonly KnownTopic[];
}

const hash = integer(2 ** 32 - 1);

export const consumerToken = tokenCodec(
  'consumer',
  struct<ConsumerToken>({
    groupId: text,
    instanceId: text,
    memberId: text,
    brokerId: integer(MAX_INT32),
    topics: listOf(struct<KnownTopic>({ nameHash: hash, idHash: hash })),
  }),
);
