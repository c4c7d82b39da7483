// Memory accounting and client handling for the unary calls of QueueService. Each call runs on an in-process
// client with the caller's identity, so the brokers that serve this client's requests enforce the ACLs.

import {
  allowAuthenticated,
  defineRequest,
  perEntry,
  timeLeftMs,
  topicPermission,
  type ApiCall,
  type RequestDefinition,
} from '@tidemark/api';
import type { MemoryBytes } from '@tidemark/async';
import type { Queue, Tidemark } from '@tidemark/client';
import { requireQueueName } from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import type { JobData } from './queue-client.ts';
import { DEFAULT_SEND_TIMEOUT_MS, type QueueServiceContext } from './queue-gateway.ts';

/**
 * Memory that a call reserves for the page of jobs that it reads. A single large job can exceed this size.
 */
export const PAGE_BYTES = 512 * 1024;
/** What a waiting call counts towards the limit of its queue, besides its jobs. */
const CALL_BYTES = 4 * 1024;
const MAX_SEND_TIMEOUT_MS = 120_000;

interface AddLimits {
  readonly queue: string;
  readonly bytes: MemoryBytes;
  readonly limitMs?: number;
}

export const callEndedError = (): TidemarkError =>
  new TidemarkError('NETWORK_EXCEPTION', 'the call has ended');

/**
 * Runs `add` within the limits of a call: checks the write permission, reserves `bytes` of memory for the
 * jobs, and applies the call's deadline, or `limitMs` if that is shorter. Jobs that are still unsent when the
 * call ends are dropped.
 */
export async function addWithin<Response>(
  context: QueueServiceContext,
  call: ApiCall,
  { queue, bytes, limitMs = Infinity }: AddLimits,
  add: (queue: Queue<JobData>, tidemark: Tidemark) => Promise<Response>,
): Promise<Response> {
  const { clock, memoryShares, queueGateway } = context;
  if (call.isClosed) throw callEndedError();
  requireQueueName(queue);
  // Check the `write` permission up front. Otherwise, the client's first internal request would fail for lack
  // of `describe`, and the error would tell the user to grant a permission that is not sufficient.
  const denied = topicPermission(context, call.caller, 'write')({ topic: queue, topicId: '' });
  if (denied !== undefined) throw TidemarkError.from(denied);
  const callMs =
    call.deadlineMs === undefined ? DEFAULT_SEND_TIMEOUT_MS : timeLeftMs(clock, call, MAX_SEND_TIMEOUT_MS);
  const timeoutMs = Math.min(callMs, limitMs);
  const { heapBytes, bufferBytes } = bytes;
  const memory = memoryShares.openData(call, 'write', heapBytes, bufferBytes);
  if (!memory.tryCharge(heapBytes, bufferBytes)) throw memory.shortageError(heapBytes, bufferBytes);
  const stop = new AbortController();
  let isPending = true;
  call.onEnd(() => isPending && stop.abort(callEndedError()));
  try {
    return await queueGateway.limitPending(queue, CALL_BYTES + heapBytes + bufferBytes, () =>
      queueGateway.call(call.caller, { queue, call: { timeoutMs, signal: stop.signal } }, add),
    );
  } finally {
    isPending = false;
  }
}

/**
 * Defines a unary QueueService call. The handler waits until `readBytes` of memory are available, runs
 * `respond`, and keeps that memory charged until the caller has received the response.
 */
export function defineQueueCall<Request extends { readonly queue: string }, Response extends object>(
  name: string,
  readBytes: number,
  respond: (queue: Queue<JobData>, request: Request) => Promise<Response>,
): RequestDefinition<QueueServiceContext, Request, Response> {
  return defineRequest({
    name,
    cost: perEntry,
    allow: allowAuthenticated,
    async handle(context: QueueServiceContext, request: Request, call: ApiCall) {
      if (readBytes > 0) {
        const memory = context.memoryShares.openData(call, 'read', readBytes, readBytes);
        if (!(await memory.wait(readBytes, readBytes)) && !call.isClosed)
          throw memory.shortageError(readBytes, readBytes);
      }
      if (call.isClosed) throw callEndedError();
      return context.queueGateway.call(call.caller, { queue: request.queue }, (queue) =>
        respond(queue, request),
      );
    },
  });
}
