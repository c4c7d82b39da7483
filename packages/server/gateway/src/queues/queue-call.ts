// What the unary calls of QueueService have in common. The brokers authorize each request
// of the caller's client.

import {
  allowAuthenticated,
  defineRequest,
  timeLeftMs,
  topicPermission,
  type ApiCall,
  type RequestDefinition,
} from '@tidemark/api';
import type { Queue, Tidemark } from '@tidemark/client';
import { requireQueueName } from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import type { JobData } from './queue-client.ts';
import { DEFAULT_SEND_TIMEOUT_MS, type QueueServiceContext } from './queue-gateway.ts';

/** The memory of a pending call, without its jobs. */
export const CALL_BYTES = 4 * 1024;
/** The memory for the jobs that a call reads. One large job can exceed it. */
export const PAGE_BYTES = 512 * 1024;
const MAX_SEND_TIMEOUT_MS = 120_000;

export const callEndedError = (): TidemarkError =>
  new TidemarkError('NETWORK_EXCEPTION', 'the call has ended');

/** Runs a call that adds jobs of this size, with a client that sends nothing after the call has ended. */
export async function addWithin<Response>(
  context: QueueServiceContext,
  call: ApiCall,
  { queue, bytes }: { readonly queue: string; readonly bytes: number },
  add: (queue: Queue<JobData>, tidemark: Tidemark) => Promise<Response>,
): Promise<Response> {
  const { clock, queueGateway, streamMemory } = context;
  if (call.isClosed) throw callEndedError();
  requireQueueName(queue);
  // The first internal request needs only `describe`, and its error would name too weak a permission.
  const denied = topicPermission(context, call.caller, 'write')({ topic: queue, topicId: '' });
  if (denied !== undefined) throw TidemarkError.from(denied);
  const sendTimeout =
    call.deadlineMs === undefined ? DEFAULT_SEND_TIMEOUT_MS : timeLeftMs(clock, call, MAX_SEND_TIMEOUT_MS);
  const release = streamMemory.reserve(call.caller, bytes, 'write');
  const stop = new AbortController();
  let isPending = true;
  call.onEnd(() => isPending && stop.abort(callEndedError()));
  try {
    return await queueGateway.limitPending(queue, bytes, () =>
      queueGateway.call(call.caller, { queue, sendTimeout, signal: stop.signal }, add),
    );
  } finally {
    isPending = false;
    call.onEnd(release);
  }
}

/** Declares a call that waits for `readBytes` of memory, and keeps them until the caller has taken the response. */
export function defineQueueCall<Request extends { readonly queue: string }, Response extends object>(
  name: string,
  readBytes: number,
  respond: (queue: Queue<JobData>, request: Request) => Promise<Response>,
): RequestDefinition<QueueServiceContext, Request, Response> {
  return defineRequest({
    name,
    allow: allowAuthenticated,
    async handle(context: QueueServiceContext, request: Request, call: ApiCall) {
      const release = context.streamMemory.admit(call.caller, CALL_BYTES, 'write');
      let releaseRead: (() => void) | undefined;
      try {
        if (readBytes > 0) releaseRead = await waitForMemory(context, call, readBytes);
        if (call.isClosed) throw callEndedError();
        return await context.queueGateway.call(call.caller, { queue: request.queue }, (queue) =>
          respond(queue, request),
        );
      } finally {
        call.onEnd(context.streamMemory.chargeUnsent(call, readBytes));
        releaseRead?.();
        call.onEnd(release);
      }
    },
  });
}

/** Also resolves when the call has ended. */
function waitForMemory(
  { streamMemory }: QueueServiceContext,
  call: ApiCall,
  bytes: number,
): Promise<() => void> {
  return new Promise((resolve) => {
    const cancel = streamMemory.wait(call.caller, bytes, 'read', resolve);
    call.onEnd(() => {
      cancel();
      resolve(() => undefined);
    });
  });
}
