// QueueService.ProcessJobs: passes the requests of a stream to its worker, which the first request creates.

import { definePublicStream, HANDLER_BYTES, type StreamHandler } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';
import type { ProcessJobsRequestOutput } from '@tidemark/messages';
import { invalidRequest } from '../invalid-request.ts';
import { ConnectedWorker } from './connected-worker.ts';
import type { QueueServiceContext } from './queue-gateway.ts';
import type { JobStream } from './worker-outbox.ts';

const ORDER =
  'the first request must have only `start`, and later ones `update` or `heartbeat`; use one stream for each queue';

export const processJobs = definePublicStream({
  name: 'ProcessJobs',
  cost: HANDLER_BYTES,
  open(context: QueueServiceContext, stream: JobStream): StreamHandler {
    let worker: ConnectedWorker | undefined;
    const receive = ({ start, update }: ProcessJobsRequestOutput): void => {
      if (worker === undefined && start && !update) {
        worker = new ConnectedWorker(context, stream, start);
        worker.start();
      } else if (worker !== undefined && update && !start) worker.update(update);
      else throw invalidRequest(ORDER);
    };
    stream.onMessage((request) => {
      try {
        receive(request);
      } catch (thrown) {
        if (worker === undefined || !(thrown instanceof TidemarkError)) throw thrown;
        worker.reject(thrown);
      }
    });
    stream.onHalfClose(() =>
      worker === undefined ? stream.fail(invalidRequest(ORDER)) : worker.halfClosed(),
    );
    return { close: () => worker?.close(), drain: async () => worker?.drain() };
  },
  liveness: ({ start }) => start?.liveness,
});
