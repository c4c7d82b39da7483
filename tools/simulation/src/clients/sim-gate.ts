// Passes simulated calls through the production `CallGate`, in runs in which requests take time. This file
// stands in for HTTP/2 and for the reader of requests, which needs a real stream.

import { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { Metadata, type MethodDefinition } from '@grpc/grpc-js';
import { WorkScheduler, type EventLoop, type Flow, type Priority, type RefusableCall } from '@tidemark/async';
import { refusalStatus, type CallTurns, type HeldSession } from '@tidemark/grpc';
import type { NodeSimClock } from '../ports/node-sim-clock.ts';
import type { RequestTurns, ServerCall } from './server-call.ts';

/** Describes how busy the calls of clients keep the brokers. */
export interface CallCosts {
  /** Returns for how long a request or a message of this client blocks the event loop. */
  requestMs(client: string): number;
  /** Returns true if this call is refused, whatever the load. */
  isRefused?(path: string): boolean;
}

/** The scheduler's default would let other events interrupt a turn, so no turn would be long. */
export const eventLoopOf = (clock: NodeSimClock): EventLoop => ({
  nextTurn: (callback) => void clock.after(0, callback),
  afterMicrotasks: (callback) => clock.afterMicrotasks(callback),
});

/** Load alone hardly ever refuses a light client, so its handling of a refusal would stay untested. */
export class RefusingScheduler extends WorkScheduler {
  isRefusing = false;

  override admit(flow: Flow, priority: Priority, call: RefusableCall): void {
    if (this.isRefusing) this.refuse(flow, call);
    else super.admit(flow, priority, call);
  }
}

/** No run has enough refusals in one turn for a connection to be held. */
const SESSION: HeldSession = { destroyed: false, settings: () => undefined };

/** Returns the parts of an HTTP/2 stream that the gate uses. */
export function streamOf(call: ServerCall): ServerHttp2Stream {
  const stream = Object.assign(new EventEmitter(), {
    session: SESSION,
    closed: false,
    sentTrailers: {},
    respond: (headers: OutgoingHttpHeaders) =>
      call.emit('error', {
        code: headers['grpc-status'],
        details: decodeURI(String(headers['grpc-message'])),
        metadata: Metadata.fromHttp2Headers(headers as IncomingHttpHeaders),
      }),
  });
  call.once('close', () => {
    stream.closed = true;
    stream.sentTrailers = { 'grpc-status': call.statusCode };
    stream.emit('close');
  });
  return stream as unknown as ServerHttp2Stream;
}

/** Each request waits for its turn, and then takes time. `deadlineMs` is on the monotonic `clock`. */
export function requestTurns(
  turns: CallTurns,
  { requestStream }: MethodDefinition<unknown, unknown>,
  deadlineMs: number,
  clock: NodeSimClock,
  requestMs: number,
): RequestTurns {
  let isFirst = requestStream;
  return {
    later: (start) => turns.wait('new', start),
    spend: () => {
      isFirst = false;
      clock.spend(requestMs);
    },
    mayStart: (sizeBytes, onTurn, refuse) => {
      const priority = turns.priority(sizeBytes, isFirst);
      if (turns.mayStart(priority)) return true;
      if (requestStream) turns.wait(priority, onTurn);
      else
        turns.admit(priority, deadlineMs - clock.monotonicMs(), onTurn, (error) =>
          refuse(refusalStatus(error)),
        );
      return false;
    },
  };
}
