// The operations that a client may perform on a resource, as a bit field (KIP-430).

import { type BrokerContext, type Caller, allowedOperations } from '@tidemark/api';
import { CLUSTER_RESOURCE } from '@tidemark/controller';
import { aclOperations, type AclOperation, type AclResourceType } from '@tidemark/core';

/** The value of an authorized-operations field when the client has not requested the operations. */
export const AUTHORIZED_OPERATIONS_OMITTED = -2147483648;

/** Kafka's number of an operation. 0 stands for unknown and 1 for any. */
const operationCode = (operation: AclOperation): number => aclOperations.indexOf(operation) + 2;

export const authorizedOperations = (
  context: Pick<BrokerContext, 'authorizer'>,
  caller: Caller,
  type: AclResourceType,
  name: string,
): number =>
  allowedOperations(context, caller, type, name).reduce(
    (bits, operation) => bits | (1 << operationCode(operation)),
    0,
  );

export const clusterOperations = (context: Pick<BrokerContext, 'authorizer'>, caller: Caller): number =>
  authorizedOperations(context, caller, 'cluster', CLUSTER_RESOURCE);
