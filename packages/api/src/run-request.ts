// Runs a request for a protocol adapter: authorization, quotas, the handler, forwarding to the active controller, and metrics. The order and
// the rules are the same for every protocol.

import { decodeUtf8, encodeUtf8, errorTable, isFailure, TidemarkError } from '@tidemark/core';
import type { WireError } from '@tidemark/messages';
import { Authorization } from './access/authorization.ts';
import { ANONYMOUS_CALLER, type Caller } from './access/caller.ts';
import { topicNamesIn } from './access/topic-permission.ts';
import type { NodeContext } from './node.ts';
import { throttled } from './quotas/throttle.ts';
import type { Call, RequestDefinition } from './request.ts';
import { quorumError } from './requests/quorum/controller-hint.ts';
import { timeoutOf } from './requests/within-time.ts';

type AnyDefinition<Context> = RequestDefinition<Context, object, object>;

/** Called once for each request that an ACL has denied, completely or in part. */
export type OnDenied = (name: string, caller: Caller) => void;

/**
 * Returns the response. Throws what the handler throws, CLUSTER_AUTHORIZATION_FAILED, and NETWORK_EXCEPTION while the node is withdrawn.
 * `context` must fit the definition.
 */
export async function runRequest<Context extends NodeContext>(
  context: Context,
  definition: AnyDefinition<Context>,
  request: object,
  call: Call,
  onDenied: OnDenied = () => undefined,
): Promise<object> {
  const { clock, log, metrics } = context;
  const { name } = definition;
  const startedMs = clock.monotonicMs();
  let failed = true;
  try {
    const response = await answer(context, definition, request, call, onDenied);
    failed = hasError(response);
    return response;
  } finally {
    const durationMs = clock.monotonicMs() - startedMs;
    metrics.rpc(name).observe(durationMs, failed);
    if (log.isLevelEnabled('debug')) {
      const { requestId, caller } = call;
      log.debug({ rpc: name, requestId, peer: caller.host, durationMs, failed }, 'answered');
    }
  }
}

async function answer<Context extends NodeContext>(
  context: Context,
  definition: AnyDefinition<Context>,
  request: object,
  call: Call,
  onDenied: OnDenied,
): Promise<object> {
  const { authorizer, clock, metadata, metrics, quotas } = context;
  // Its metadata is frozen, and would send clients back to this node as their leader or coordinator.
  if (context.disk?.isWithdrawn === true) {
    throw new TidemarkError('NETWORK_EXCEPTION', `the disk of node ${context.self} hangs: use another node`);
  }
  const { caller } = call;
  const topicNames = topicNamesIn(() => metadata.image);
  const authorization = new Authorization({
    authorizer,
    caller,
    topicNames,
    onDenied: () => {
      metrics.security.refusedCall('denied');
      onDenied(definition.name, caller);
    },
  });
  const permitted = authorization.check(definition.allow, request);
  if ('response' in permitted) return permitted.response;
  const { complete = (response: object) => response } = permitted;
  const isFree = quotas.isOff || definition.allow.kind === 'open';
  const busy = isFree ? undefined : await throttled(context, definition, permitted.request, call);
  if (busy !== undefined) return complete(busy);
  const startedMs = clock.monotonicMs();
  const pending = definition.handle(context, permitted.request, call);
  if (!isFree) quotas.of(caller).use('request_percentage', clock.monotonicMs() - startedMs);
  const response = await pending;
  return complete(
    definition.forwarded === true ? await orForwarded(context, definition, request, response) : response,
  );
}

/** True if the response or any of its items has an error. */
function hasError(response: object): boolean {
  const { results, error } = response as { results?: readonly { error?: unknown }[]; error?: unknown };
  return error != null || (results?.some((each) => each.error != null) ?? false);
}

// Some requests can only be answered by the active controller. If clients can reach it, they are redirected. If it has no client listener,
// because it is not a broker, this node forwards the request over the PEER listener (like KIP-590's envelope). As in Kafka, clients therefore
// never need to connect to a dedicated controller.

const NOT_CONTROLLER = errorTable.NOT_CONTROLLER.code;

type Answered = { readonly error?: WireError | null };

async function orForwarded(
  context: NodeContext,
  { name }: { readonly name: string },
  request: object,
  response: object,
): Promise<object> {
  const { error } = response as Answered;
  const isElsewhere = error?.code === NOT_CONTROLLER && error.controller?.host === '';
  if (!isElsewhere) return response;
  const bytes = encodeUtf8(JSON.stringify(request));
  const timeoutMs = timeoutOf(request as { readonly timeoutMs: number });
  const forwarded = await context.metadata.forward(name, bytes, timeoutMs);
  if (isFailure(forwarded)) return { error: quorumError(context, forwarded) };
  return JSON.parse(decodeUtf8(forwarded.response)) as object;
}

/** Answers requests that other nodes forward while this node is the active controller. They have been authorized there. */
export function forwardedRequests<Context extends NodeContext>(
  context: Context,
  definitions: readonly AnyDefinition<Context>[],
): (name: string, request: Uint8Array) => Promise<Uint8Array> {
  const known = new Map(definitions.filter(({ forwarded }) => forwarded).map((each) => [each.name, each]));
  return async (name, request) => {
    const definition = known.get(name);
    if (definition === undefined) {
      throw new TidemarkError('UNSUPPORTED_VERSION', `this node does not forward ${name.slice(0, 64)}`);
    }
    const response = await definition.handle(
      context,
      JSON.parse(decodeUtf8(request)) as object,
      forwardedCall,
    );
    const { error } = response as Answered;
    if (error?.code === NOT_CONTROLLER) throw new TidemarkError('NOT_CONTROLLER', error.message);
    return encodeUtf8(JSON.stringify(response));
  };
}

const forwardedCall: Call = {
  caller: ANONYMOUS_CALLER,
  traceParent: undefined,
  requestId: '',
  isOver: false,
  onEnd: () => undefined,
  reset: () => undefined,
};
