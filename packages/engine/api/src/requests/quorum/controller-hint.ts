// Converts errors of the metadata quorum for responses. NOT_CONTROLLER errors include the address of the
// active controller.

import { failure, type Failure } from '@tidemark/core';
import { failureDetail, type ControllerHint, type ResponseError } from '@tidemark/messages';
import { clientEndpoint } from '../cluster/metadata-responses.ts';
import type { QuorumContext } from './quorum-context.ts';

/**
 * The active controller's address on the listener on which the request arrived, or else on its first client
 * listener.
 */
function controllerHint({ metadata, listenerName, listenerKind }: QuorumContext): ControllerHint | undefined {
  const leader = metadata.quorum.leader;
  if (leader === undefined) return undefined;
  const broker = metadata.image.broker(leader.nodeId);
  // Kafka clients do not follow redirects to the controller, so they get no address. Without an address, this
  // node forwards the request itself.
  const isFollowed = broker !== undefined && listenerKind !== 'KAFKA';
  const endpoint = isFollowed ? clientEndpoint(broker, listenerName) : undefined;
  return { leaderId: leader.nodeId, host: endpoint?.host ?? '', port: endpoint?.port ?? 0 };
}

export function quorumError(context: QuorumContext, reason: Failure): ResponseError {
  const detail = failureDetail(reason);
  if (reason.error !== 'NOT_CONTROLLER') return detail;
  const controller = controllerHint(context);
  return controller === undefined ? detail : { ...detail, controller };
}

/** The error for a request that only the active controller can serve. */
export function notControllerError(context: QuorumContext): ResponseError {
  const { self, quorum } = context.metadata;
  const who =
    quorum.leader === undefined
      ? 'and there is none: a majority of the voters must be running'
      : `node ${quorum.leader.nodeId} is`;
  return quorumError(
    context,
    failure('NOT_CONTROLLER', `node ${self.nodeId} is not the active controller, ${who}`),
  );
}
