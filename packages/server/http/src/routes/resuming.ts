// Finds where an event stream continues.

import { TidemarkError } from '@tidemark/core';
import { END_ID, tokenOf, type EventStream } from '../event-stream.ts';
import type { HandlerCalls } from '../handler-calls.ts';
import type { Plan } from '../plan.ts';
import { text } from './parameters.ts';
import type { RouteRequest } from './route.ts';

export const resumeParameters = {
  resume_token: text(
    'The `id` of the last event that the client has handled, for a client that cannot set Last-Event-ID. That header takes precedence.',
  ),
};

/** Status 204 tells an EventSource not to reconnect. */
const FINISHED: Plan = { rpc: '', run: () => Promise.resolve({ status: 204, body: Buffer.alloc(0) }) };

/**
 * Returns the plan for a stream. `send` gets an empty token for a new one, and resolves at its end. With
 * `awaitsSource`, a new stream whose source does not exist is refused only temporarily.
 */
export function eventsPlan(
  rpc: string,
  { headers, query }: RouteRequest<typeof resumeParameters>,
  send: (calls: HandlerCalls, resumeToken: Buffer, events: EventStream) => Promise<void>,
  awaitsSource = false,
): Plan {
  const lastId = String(headers['last-event-id'] ?? '') || query.resume_token;
  if (lastId === END_ID) return FINISHED;
  const resumeToken = lastId === undefined ? Buffer.alloc(0) : tokenOf(lastId);
  return {
    rpc,
    async run(calls, _, events) {
      try {
        await send(calls, resumeToken, events);
        events.end();
      } catch (error) {
        const isMissing = error instanceof TidemarkError && error.error === 'RESOURCE_NOT_FOUND';
        if (!isMissing || !awaitsSource || lastId !== undefined) throw error;
        events.fail(error, true);
      }
      return undefined;
    },
  };
}
