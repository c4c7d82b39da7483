// Applies a client's ACLs and quotas to records that brokers write later on the client's behalf, such as
// scheduled records. These are the same ACLs and quotas that apply to the client's Produce requests.

import type { Owner } from '@tidemark/codec';
import { scramCredential } from '@tidemark/controller';
import { failure, scramMechanisms } from '@tidemark/core';
import type { OwnerPolicy } from '@tidemark/replica';
import type { NodeContext } from '../node-context.ts';
import { authorizationErrorMessage } from './authorization-messages.ts';
import type { Caller } from './caller.ts';

function hasPassword({ image }: NodeContext['metadata'], principal: string): boolean {
  const user = principal.replace(/^User:/, '');
  return scramMechanisms.some((mechanism) => scramCredential(image.access, user, mechanism) !== undefined);
}

/**
 * Returns the identity to store with a setting or record that brokers act on later, so that they can check
 * the caller's permissions at that time.
 */
export function callerAsOwner(
  { metadata }: Pick<NodeContext, 'metadata'>,
  { principal, host, clientId }: Caller,
): Owner {
  return { principal, host, clientId, hadPassword: hasPassword(metadata, principal) };
}

export const ownerPolicy = ({
  authorizer,
  metadata,
  quotas,
}: Pick<NodeContext, 'authorizer' | 'metadata' | 'quotas'>): OwnerPolicy => ({
  authorize: (owner, operation, topic) => {
    if (owner.hadPassword === true && !hasPassword(metadata, owner.principal)) {
      return failure('TOPIC_AUTHORIZATION_FAILED', `${owner.principal} was deleted`);
    }
    return authorizer.allows(owner, operation, 'topic', topic)
      ? undefined
      : failure('TOPIC_AUTHORIZATION_FAILED', authorizationErrorMessage(owner, operation, 'topic', topic));
  },
  throttleMs: (owner) => quotas.of(owner).waitMs('producer_byte_rate'),
  charge: (owner, bytes) => void quotas.of(owner).use('producer_byte_rate', bytes),
});
