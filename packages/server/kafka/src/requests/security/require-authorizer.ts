// Without an authorizer, Kafka rejects all ACL requests, and tools take success to mean that ACLs are
// enforced. Tidemark's own API still accepts them, so that ACLs can be prepared before the authorizer is
// enabled.

import type { BrokerContext } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';

/** Throws SECURITY_DISABLED. */
export function requireAuthorizer({ config }: Pick<BrokerContext, 'config'>): void {
  if (config.get('authorizer.class.name') !== '') return;
  throw new TidemarkError(
    'SECURITY_DISABLED',
    'No authorizer is configured on the broker: set authorizer.class.name.',
  );
}
