// Finds a request by the name of its RPC, for callers that know the name only at run time.

import { decodeUtf8, encodeUtf8, errorTable, TidemarkError } from '@tidemark/core';
import type { ResponseError } from '@tidemark/messages';
import { ANONYMOUS_CALLER } from './access/caller.ts';
import * as requests from './generated/requests.ts';
import type { NodeContext } from './node-context.ts';
import type { ApiCall, RequestDefinition } from './request.ts';

type AnyRequest = RequestDefinition<NodeContext, unknown, { readonly error?: ResponseError | null }>;

const byRpc = new Map<string, unknown>(
  Object.entries(requests).map(([name, request]) => [name[0]!.toUpperCase() + name.slice(1), request]),
);

/**
 * The only place where a request loses its types. The caller must pass it messages of this RPC and a context
 * of the right role; the gRPC adapter has the compiler check both for every RPC.
 */
export const requestOfRpc = (name: string): AnyRequest | undefined =>
  byRpc.get(name) as AnyRequest | undefined;

/**
 * Responds to requests that other nodes forward while this node is the active controller. They have been
 * authorized there.
 */
export function forwardedRequests(
  context: NodeContext,
): (name: string, request: Uint8Array) => Promise<Uint8Array> {
  return async (name, request) => {
    const definition = requestOfRpc(name);
    if (definition?.forwarded === undefined) {
      throw new TidemarkError('UNSUPPORTED_VERSION', `this node does not forward ${name.slice(0, 64)}`);
    }
    const memory = context.memory.open(FORWARDED_OWNER);
    let response;
    try {
      response = await definition.handle(context, JSON.parse(decodeUtf8(request)), {
        ...forwardedCall,
        memory,
      });
    } finally {
      memory.close();
    }
    const { error } = response;
    if (error?.code === errorTable.NOT_CONTROLLER.code)
      throw new TidemarkError('NOT_CONTROLLER', error.message);
    return encodeUtf8(JSON.stringify(response));
  };
}

/**
 * The node that forwards a request charges it to its caller, and does not tell the controller who that is.
 */
const FORWARDED_OWNER = 'other nodes';

const forwardedCall: Omit<ApiCall, 'memory'> = {
  caller: ANONYMOUS_CALLER,
  traceParent: undefined,
  requestId: '',
  isClosed: false,
  onEnd: () => undefined,
  reset: () => undefined,
};
