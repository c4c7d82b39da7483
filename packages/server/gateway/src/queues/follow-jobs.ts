// QueueService.WaitForJob and WatchJobs.

import {
  definePublicStream,
  HANDLER_BYTES,
  watcherToken,
  type MessageStream,
  type StreamHandler,
} from '@tidemark/api';
import type { Queue } from '@tidemark/client';
import { waitForEnd } from '@tidemark/client/internal';
import type {
  WaitForJobRequestOutput,
  WaitForJobResponse,
  WatchJobsRequestOutput,
  WatchJobsResponse,
} from '@tidemark/messages';
import { chargeClient } from '../client-memory.ts';
import { eventMessage } from './job-result-messages.ts';
import { callEndedError } from './queue-call.ts';
import type { JobData } from './queue-client.ts';
import type { QueueServiceContext } from './queue-gateway.ts';

interface Following<Response> {
  readonly queue: Queue<JobData>;
  /** This signal is aborted when the stream has ended. */
  readonly signal: AbortSignal;
  /** Resolves when the transport has accepted the response. */
  readonly send: (response: Response) => Promise<void>;
}

export const waitForJob = definePublicStream({
  name: 'WaitForJob',
  cost: HANDLER_BYTES,
  open: (context: QueueServiceContext, stream: MessageStream<WaitForJobRequestOutput, WaitForJobResponse>) =>
    follow(context, stream, async ({ id }, { queue, signal, send }) => {
      const event = await waitForEnd(queue, id, signal);
      if (event.type !== 'gap') await send({ ended: eventMessage(event) });
    }),
  liveness: ({ liveness }) => liveness,
});

export const watchJobs = definePublicStream({
  name: 'WatchJobs',
  cost: HANDLER_BYTES,
  open: (context: QueueServiceContext, stream: MessageStream<WatchJobsRequestOutput, WatchJobsResponse>) =>
    follow(context, stream, async ({ id, resumeToken: token }, { queue, signal, send }) => {
      const scope = `${context.clusterId} ${queue.name} ${id}`;
      const after =
        token.length === 0
          ? undefined
          : watcherToken.decode(scope, 'resume_token, with this queue and id,', token);
      const events = queue.events({ id: id || undefined, after, signal });
      await send({ started: {}, resumeToken: watcherToken.encode(scope, await events.ready) });
      for await (const event of events) {
        const kind = event.type === 'gap' ? { gap: {} } : { event: eventMessage(event) };
        await send({ ...kind, resumeToken: watcherToken.encode(scope, event.position) });
      }
    }),
  liveness: ({ liveness }) => liveness,
});

/** Runs `respond` for the only request of the stream, and then ends the stream. */
function follow<Request extends { readonly queue: string }, Response>(
  context: QueueServiceContext,
  stream: MessageStream<Request, Response>,
  respond: (request: Request, following: Following<Response>) => Promise<void>,
): StreamHandler {
  const { caller } = stream;
  const stop = new AbortController();
  const memory = chargeClient(context, stream, 'watcher');
  const send = async (response: Response): Promise<void> => {
    if (!stream.isClosed) await stream.sent(response);
  };
  stream.onMessage((request) => {
    context.queueGateway
      .call(
        caller,
        { queue: request.queue },
        (queue) => respond(request, { queue, signal: stop.signal, send }),
        'read',
      )
      .then(
        () => stream.end(),
        (thrown: unknown) => stream.fail(thrown),
      );
  });
  return {
    close() {
      stop.abort(callEndedError());
      memory.close();
    },
  };
}
