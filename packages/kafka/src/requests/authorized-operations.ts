// The operations that a client may perform on a resource, as a bit field (KIP-430).

import type { BrokerContext, Caller } from '@tidemark/api';
import { CLUSTER_RESOURCE } from '@tidemark/controller';
import { aclOperations, type AclOperation, type AclResourceType } from '@tidemark/core';

/** Means that the client did not ask. */
export const NOT_ASKED = -2147483648;

/** The operations that apply to each type of resource, as in Kafka's AclEntry. */
const OPERATIONS = {
  topic: ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe-configs', 'alter-configs'],
  group: ['read', 'delete', 'describe', 'describe-configs', 'alter-configs'],
  cluster: [
    'create',
    'alter',
    'describe',
    'cluster-action',
    'describe-configs',
    'alter-configs',
    'idempotent-write',
  ],
  'transactional-id': ['write', 'describe'],
} as const satisfies Record<AclResourceType, readonly AclOperation[]>;

/** Kafka's number of an operation. 0 stands for unknown and 1 for any. */
export const operationCode = (operation: AclOperation): number => aclOperations.indexOf(operation) + 2;

export const authorizedOperations = (
  { authorizer }: Pick<BrokerContext, 'authorizer'>,
  caller: Caller,
  type: AclResourceType,
  name: string,
): number =>
  OPERATIONS[type]
    .filter((operation) => authorizer.allows(caller, operation, type, name))
    .reduce((bits, operation) => bits | (1 << operationCode(operation)), 0);

/** As in Kafka, a client that may not describe the cluster gets none. */
export const clusterOperations = (context: Pick<BrokerContext, 'authorizer'>, caller: Caller): number =>
  context.authorizer.allows(caller, 'describe', 'cluster', CLUSTER_RESOURCE)
    ? authorizedOperations(context, caller, 'cluster', CLUSTER_RESOURCE)
    : 0;
