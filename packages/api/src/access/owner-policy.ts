// Applies the ACLs and quotas of a client to what brokers write for it later. Its Produce requests use the same ones.

import { failure } from '@tidemark/core';
import type { OwnerPolicy } from '@tidemark/runtime';
import type { NodeContext } from '../node.ts';
import { refusalText } from './refusal-text.ts';

export const ownerPolicy = ({
  authorizer,
  quotas,
}: Pick<NodeContext, 'authorizer' | 'quotas'>): OwnerPolicy => ({
  authorize: (owner, operation, topic) =>
    authorizer.allows(owner, operation, 'topic', topic)
      ? undefined
      : failure('TOPIC_AUTHORIZATION_FAILED', refusalText(owner, operation, 'topic', topic)),
  throttleMs: (owner) => quotas.of(owner).waitMs('producer_byte_rate'),
  charge: (owner, bytes) => void quotas.of(owner).use('producer_byte_rate', bytes),
});
