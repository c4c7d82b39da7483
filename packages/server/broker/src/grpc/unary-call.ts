// Serves a request of the API as a unary gRPC call: passes it on and converts thrown errors into a gRPC
// status. Bugs are reported to the process.

import { randomBytes } from 'node:crypto';
import type { StatusObject } from '@grpc/grpc-js';
import {
  ANONYMOUS_CALLER,
  longWork,
  ownerOf,
  runRequest,
  type ApiCall,
  type Caller,
  type OnDenied,
  type RequestDefinition,
} from '@tidemark/api';
import type { MemoryAccount, LongWork } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import {
  directCallOf,
  errorStatus,
  grpcStatus,
  resetCall,
  takeLongRequest,
  takeRequest,
  encodeInSlices,
  acceptsEncoded,
  type CallMetadata,
  type UnaryHandler,
  type UnaryServerCall,
} from '@tidemark/grpc';
import { callerOf } from '../security/callers.ts';
import { traceParentOf } from '../tracing.ts';
import type { ProcessContext } from './grpc-context.ts';

/**
 * Converts a thrown error into a gRPC status. Anything other than an operating error is a bug: it is reported
 * to `onFatal`, and the client receives only a request id.
 */
export function errorToGrpcStatus(
  context: Pick<ProcessContext, 'log' | 'onFatal'>,
  thrown: unknown,
  metadata: CallMetadata,
): StatusObject {
  const known = grpcStatus(thrown);
  if (known !== undefined) return known;
  const requestId = requestIdOf(metadata);
  context.log.error({ requestId }, 'a request failed because of a bug');
  context.onFatal(thrown);
  const details = `internal error; see the log of this broker for request ID ${requestId}`;
  return errorStatus(new TidemarkError('UNKNOWN_SERVER_ERROR', details));
}

/**
 * Returns the account that the transport has opened for a call, after moving it to the caller. The simulated
 * transport opens none.
 */
export function paidAccountOf(call: object, caller: Caller): MemoryAccount | undefined {
  const { memory } = directCallOf(call);
  memory?.assignTo(ownerOf(caller));
  return memory;
}

class UnaryCall implements ApiCall {
  readonly #call: UnaryServerCall;
  readonly caller;
  readonly deadlineMs;
  readonly memory;
  /** A request can add one for each of its entries, and an emitter takes quadratic time to remove its own. */
  #endListeners: (() => void)[] | undefined;

  constructor(call: UnaryServerCall, { clock, memory }: ProcessContext) {
    const leftMs = Number(call.getDeadline()) - Date.now();
    this.deadlineMs = leftMs === Infinity ? undefined : clock.monotonicMs() + leftMs;
    this.#call = call;
    this.caller = callerOf(call) ?? ANONYMOUS_CALLER;
    const paid = paidAccountOf(call, this.caller);
    this.memory = paid ?? memory.open(ownerOf(this.caller), { end: () => this.reset() });
    if (paid === undefined) this.onEnd(() => this.memory.close());
  }

  get traceParent(): string | undefined {
    return traceParentOf(this.#call.metadata);
  }

  get requestId(): string {
    return requestIdOf(this.#call.metadata);
  }

  get isClosed(): boolean {
    return this.#call.cancelled;
  }

  onEnd(listener: () => void): void {
    if (this.#call.cancelled) listener();
    else if (this.#endListeners !== undefined) this.#endListeners.push(listener);
    else {
      const listeners = (this.#endListeners = [listener]);
      this.#call.once('cancelled', () => {
        for (const each of listeners) each();
      });
    }
  }

  reset(): void {
    resetCall(this.#call);
  }
}

/** Counts the time since `startedMs` against the caller's quota. Large responses take long to encode. */
export function chargeEncoding(
  { clock, quotas }: ProcessContext,
  { caller }: ApiCall,
  startedMs: number,
): void {
  if (!quotas.isOff) quotas.of(caller).use('request_percentage', clock.monotonicMs() - startedMs);
}

/** Returns the means for `runRequest` to encode a large response in turns, if `serialize` allows that. */
export function slicedEncoder<Response extends object>(
  context: ProcessContext,
  serialize: (response: object) => Buffer,
): ((response: Response, work: LongWork, call: ApiCall) => Promise<Response>) | undefined {
  if (!acceptsEncoded(serialize)) return undefined;
  return (response, work, call) =>
    encodeInSlices(response, work, (slice) => {
      const startedMs = context.clock.monotonicMs();
      const bytes = serialize(slice);
      chargeEncoding(context, call, startedMs);
      return bytes;
    }) as Promise<Response>;
}

/**
 * Returns a function that lets other work run, and rejects once the call has ended and released its memory.
 */
function pausesOf(context: ProcessContext, call: ApiCall): () => Promise<void> {
  let work: LongWork | undefined;
  return async () => {
    await (work ??= longWork(context, call.caller)).pause();
    if (call.isClosed) throw new TidemarkError('REQUEST_TIMED_OUT', 'the call has ended');
  };
}

/** `onDenied` is called once for each call of which at least one part is denied. */
export function unaryCallHandler<Context extends ProcessContext, Request, Response extends object>(
  context: Context,
  definition: RequestDefinition<Context, Request, Response>,
  onDenied?: OnDenied,
  serialize?: (response: object) => Buffer,
): UnaryHandler<Request, Response> {
  const { clock } = context;
  const encode = serialize && slicedEncoder<Response>(context, serialize);
  return (call, callback) => {
    const info = new UnaryCall(call, context);
    const respond = async (): Promise<void> => {
      try {
        const decoding = takeLongRequest(call, pausesOf(context, info));
        const request = decoding === undefined ? takeRequest(call) : await decoding;
        const response = await runRequest(context, definition, request, info, onDenied, encode);
        const startedMs = clock.monotonicMs();
        callback(null, response);
        chargeEncoding(context, info, startedMs);
      } catch (thrown) {
        callback(errorToGrpcStatus(context, thrown, call.metadata));
      }
    };
    void respond();
  };
}

/**
 * Identifies a request in this node's log and in the response for an internal error. Uses the client's
 * `x-request-id` if it is valid, or else generates a random id when one is needed.
 */
const REQUEST_ID_KEY = 'x-request-id';

/** Client ids are written to the log, so only short ids without special characters are accepted. */
const PLAIN = /^[\w.:-]{1,64}$/;

export function requestIdOf(metadata: CallMetadata): string {
  const [sent] = metadata.get(REQUEST_ID_KEY);
  return typeof sent === 'string' && PLAIN.test(sent) ? sent : randomBytes(8).toString('hex');
}
