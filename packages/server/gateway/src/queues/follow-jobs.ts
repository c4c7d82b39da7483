// QueueService.WaitForJob and WatchJobs.

import {
  fieldInRange,
  allowAuthenticated,
  defineRequest,
  defineStream,
  type ApiCall,
  type MessageStream,
} from '@tidemark/api';
import { HandlerError } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import type {
  WaitForJobRequestOutput,
  WaitForJobResponse,
  WatchJobsRequestOutput,
  WatchJobsResponse,
} from '@tidemark/messages';
import { MEMORY_PER_STREAM_BYTES } from '../gateway-memory.ts';
import { bytesOf, eventMessage } from './job-result-messages.ts';
import { CALL_BYTES, expectedError, respondWithin } from './queue-call.ts';
import type { QueueServiceContext } from './queue-gateway.ts';

type Stream = MessageStream<WatchJobsRequestOutput, WatchJobsResponse>;

const callEnded = (): TidemarkError => new TidemarkError('NETWORK_EXCEPTION', 'the call has ended');

export const waitForJob = defineRequest({
  name: 'WaitForJob',
  allow: allowAuthenticated,
  handle(
    context: QueueServiceContext,
    { queue, id, timeoutMs }: WaitForJobRequestOutput,
    call: ApiCall,
  ): Promise<WaitForJobResponse> {
    const stop = new AbortController();
    let isWaiting = true;
    call.onEnd(() => isWaiting && stop.abort(callEnded()));
    return respondWithin(context, call, CALL_BYTES, async (): Promise<WaitForJobResponse> => {
      const options = { timeout: fieldInRange('timeout_ms', timeoutMs, 1, 2 ** 31 - 1), signal: stop.signal };
      try {
        const result = await context.queueGateway.call(call.caller, { queue }, (opened) =>
          opened.wait(id, options),
        );
        return { result: bytesOf(result) };
      } catch (thrown) {
        if (!(thrown instanceof HandlerError)) throw thrown;
        throw new TidemarkError(
          'INVALID_RECORD_STATE',
          `job ${id} of ${queue} has failed: ${thrown.message}`,
        );
      } finally {
        isWaiting = false;
      }
    });
  },
});

export const watchJobs = defineStream({
  name: 'WatchJobs',
  open(context: QueueServiceContext, stream: Stream) {
    const stop = new AbortController();
    let release: (() => void) | undefined;
    const run = async (request: WatchJobsRequestOutput): Promise<void> => {
      try {
        release = context.streamMemory.admit(stream.caller, MEMORY_PER_STREAM_BYTES, 'read');
        await sendEvents(context, stream, request, stop.signal);
      } catch (thrown) {
        const error = expectedError(context, thrown);
        if (!stream.isClosed) stream.send({ error });
      }
      if (!stream.isClosed) stream.end();
    };
    let running: Promise<void> | undefined;
    stream.onMessage((request) => {
      running ??= run(request).catch((thrown: unknown) => stream.fail(thrown));
    });
    // Tools such as grpcurl close their side after the request.
    stream.onHalfClose(() => running === undefined && stream.end());
    return {
      close: () => {
        stop.abort(callEnded());
        release?.();
      },
    };
  },
});

function sendEvents(
  { queueGateway }: QueueServiceContext,
  stream: Stream,
  { queue, id, after }: WatchJobsRequestOutput,
  signal: AbortSignal,
): Promise<void> {
  return queueGateway.call(stream.caller, { queue }, async (opened) => {
    const events = opened.events({ id: id || undefined, after: after || undefined, signal });
    await stream.sent({ position: await events.ready });
    for await (const event of events) {
      const { position } = event;
      await stream.sent(
        event.type === 'gap' ? { position, gap: true } : { position, event: eventMessage(event) },
      );
    }
  });
}
