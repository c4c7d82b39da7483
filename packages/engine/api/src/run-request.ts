// Runs a request for a protocol adapter: memory, authorization, quotas, the handler, forwarding to the active
// controller, and metrics. The order and the rules are the same for every protocol.

import type { MemoryAccount, LongWork } from '@tidemark/async';
import { decodeUtf8, encodeUtf8, errorTable, isFailure, TidemarkError } from '@tidemark/core';
import type { ResponseError } from '@tidemark/messages';
import { Authorization } from './access/authorization.ts';
import type { Caller } from './access/caller.ts';
import { topicNameResolver } from './access/topic-permission.ts';
import { outcomeError, errorResponse, fieldOf } from './message-fields.ts';
import type { NodeContext } from './node-context.ts';
import { FREE_KEEP_ALIVE_MS, throttleRequest } from './quotas/throttle.ts';
import type { ApiCall, ForwardingFields, RequestDefinition } from './request.ts';
import { quorumError } from './requests/quorum/controller-hint.ts';
import { requestTimeoutOf } from './requests/request-timeout.ts';
import { flowOf, longWork } from './scheduling.ts';

/**
 * Prices up to this one do not count towards `NodeMemory.handlers`, so that they pass while large requests
 * wait.
 */
const MAX_SMALL_PRICE_BYTES = 64 * 1024;

/** A request with this price has about a thousand entries, or a response that can be as large. */
const MIN_LONG_PRICE_BYTES = 1024 * 1024;
/** A response with this many results is long, too. The price of a write leaves out its records. */
const MIN_LONG_ITEMS = 4_096;

/** Called once for each request that an ACL has denied, completely or in part. */
export type OnDenied = (name: string, caller: Caller) => void;

/**
 * Encodes a large response in turns, while the price of its handler still covers it. The result replaces the
 * response.
 */
type EncodeInTurns<Response> = (response: Response, work: LongWork, call: ApiCall) => Promise<Response>;

/**
 * Returns the response. Throws what the handler throws, CLUSTER_AUTHORIZATION_FAILED, and NETWORK_EXCEPTION
 * while the node is withdrawn.
 */
export async function runRequest<Context extends NodeContext, Request, Response extends object>(
  context: Context,
  definition: RequestDefinition<Context, Request, Response>,
  request: NoInfer<Request>,
  call: ApiCall,
  onDenied: OnDenied = () => undefined,
  encode?: EncodeInTurns<NoInfer<Response>>,
): Promise<Response> {
  const { clock, log, metrics } = context;
  const { name } = definition;
  const startedMs = clock.monotonicMs();
  let failed = true;
  const bytes = definition.cost(request, context);
  const price = call.memory.open(
    bytes > MAX_SMALL_PRICE_BYTES ? { shares: [context.memory.handlers] } : undefined,
  );
  call.memory.hold();
  try {
    if (!price.tryCharge(bytes)) await waitForPrice(context, price, name, bytes);
    // Other work runs between the steps of a large request: decoding, authorization, the handler and
    // encoding.
    let work = bytes < MIN_LONG_PRICE_BYTES ? undefined : longWork(context, call.caller);
    if (work !== undefined) await work.pause();
    const response = await respond(context, definition, request, call, onDenied, work);
    if (isRefusal(response)) await context.refusals.delay(name, call);
    if (itemsOf(response).length >= MIN_LONG_ITEMS) work ??= longWork(context, call.caller);
    const turn = call.isClosed ? undefined : (work?.pause() ?? turnToRespond(context, call));
    if (turn !== undefined) {
      await turn;
      // The end of a call releases the buffers of its response.
      if (call.isClosed) throw new TidemarkError('REQUEST_TIMED_OUT', 'the call has ended');
    }
    failed = hasError(response);
    if (work === undefined || encode === undefined || call.isClosed) return response;
    return await encode(response, work, call);
  } catch (thrown) {
    if (thrown instanceof TidemarkError && thrown.error === 'POLICY_VIOLATION')
      await context.refusals.delay(name, call);
    throw thrown;
  } finally {
    price.close();
    call.memory.unhold();
    const durationMs = clock.monotonicMs() - startedMs;
    metrics.rpc(name).observe(durationMs, failed);
    if (log.isLevelEnabled('debug')) {
      const { requestId, caller } = call;
      log.debug({ rpc: name, requestId, peer: caller.host, durationMs, failed }, 'answered');
    }
  }
}

async function waitForPrice(
  { memory }: NodeContext,
  price: MemoryAccount,
  name: string,
  bytes: number,
): Promise<void> {
  const { maxBytes } = memory.handlers.heap;
  if (bytes > Math.max(maxBytes, MAX_SMALL_PRICE_BYTES)) {
    const text = `this ${name} request can take ${bytes} bytes of heap, above the ${maxBytes} that client.heap.max.bytes allows for one request; divide it, or raise the setting`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  if (await price.wait(bytes)) return;
  throw new TidemarkError(
    'THROTTLING_QUOTA_EXCEEDED',
    `${name} has ended while it waited for memory; try again later`,
  );
}

const turnToRespond = ({ scheduler }: NodeContext, { caller }: ApiCall): Promise<void> | undefined =>
  scheduler.mayRespond() ? undefined : scheduler.later(flowOf(caller));

async function respond<Context extends NodeContext, Request, Response extends object>(
  context: Context,
  definition: RequestDefinition<Context, Request, Response>,
  request: NoInfer<Request>,
  call: ApiCall,
  onDenied: OnDenied,
  work: LongWork | undefined,
): Promise<Response> {
  const { authorizer, clock, metadata, metrics, quotas } = context;
  // A node that has withdrawn because its disk hangs rejects all requests. Its metadata is frozen, and would
  // keep directing clients to this node as their leader or coordinator.
  if (context.disk?.isWithdrawn === true) {
    throw new TidemarkError('NETWORK_EXCEPTION', `the disk of node ${context.self} hangs: use another node`);
  }
  const { caller } = call;
  const topicNames = topicNameResolver(() => metadata.image);
  const authorization = new Authorization({
    authorizer,
    caller,
    topicNames,
    onDenied: () => {
      metrics.security.rejectedCall('denied');
      onDenied(definition.name, caller);
    },
  });
  const permitted = authorization.check(definition.allow, request);
  if ('response' in permitted) return permitted.response;
  const { complete } = permitted;
  if (work !== undefined) await work.pause();
  const isFree = quotas.isOff || definition.allow.kind === 'open';
  const passes =
    !isFree && definition.isKeepAlive?.(permitted.request) === true && quotas.of(caller).admitKeepAlive();
  const busy =
    isFree || passes ? undefined : await throttleRequest(context, definition, permitted.request, call);
  if (busy !== undefined) return complete(busy);
  const startedMs = clock.monotonicMs();
  const pending = definition.handle(context, permitted.request, call);
  if (!isFree) {
    const chargedMs = clock.monotonicMs() - startedMs - (passes ? FREE_KEEP_ALIVE_MS : 0);
    quotas.of(caller).use('request_percentage', Math.max(0, chargedMs));
  }
  const response = await pending;
  if (work !== undefined) await work.pause();
  const { name, forwarded } = definition;
  if (forwarded === undefined) return complete(response);
  return complete(await orForwarded(context, name, forwarded, permitted.request, response));
}

function itemsOf(response: object): readonly object[] {
  const { results, receipts } = response as { readonly results?: unknown; readonly receipts?: unknown };
  const items = results ?? receipts;
  return Array.isArray(items) ? (items as object[]) : [];
}

/** True if the response or any of its items has an error. */
const hasError = (response: object): boolean => hasOwnError(response) || itemsOf(response).some(hasOwnError);

const hasOwnError = (message: object): boolean => 'error' in message && message.error != null;

/** True if a limit has refused the request, or all of its items. */
function isRefusal(response: object): boolean {
  const items = itemsOf(response);
  return isRefused(response) || (items.length > 0 && items.every(isRefused));
}

const isRefused = (message: object): boolean =>
  (message as { readonly error?: ResponseError | null }).error?.code === errorTable.POLICY_VIOLATION.code;

// Some requests can only be served by the active controller. If clients can reach it, they are redirected. If
// it has no client listener, because it is not a broker, this node forwards the request over the PEER
// listener (like KIP-590's envelope). As in Kafka, clients therefore never need to connect to a dedicated
// controller.

const NOT_CONTROLLER = errorTable.NOT_CONTROLLER.code;

async function orForwarded<Request, Response>(
  context: NodeContext,
  name: string,
  fields: ForwardingFields<Request, Response>,
  request: Request,
  response: Response,
): Promise<Response> {
  const error = outcomeError(response, fields.error);
  const isElsewhere = error?.code === NOT_CONTROLLER && error.controller?.host === '';
  if (!isElsewhere) return response;
  const bytes = encodeUtf8(JSON.stringify(request));
  const timeoutMs = requestTimeoutOf({ timeoutMs: fieldOf<Request, number>(request, fields.timeout) });
  const forwarded = await context.metadata.forward(name, bytes, timeoutMs, fields.attemptMs);
  // A controller that is still starting serves no forwarded requests. The client retries after
  // NOT_CONTROLLER.
  if (isFailure(forwarded) && forwarded.error === 'UNSUPPORTED_VERSION') return response;
  if (isFailure(forwarded)) return errorResponse(fields.error, quorumError(context, forwarded));
  return JSON.parse(decodeUtf8(forwarded.response)) as Response;
}
