// The calling end of a stream of PeerService, which carries unary calls to one other node.
//
// Contract: each call gets one outcome unless it is withdrawn. When the stream ends, all of its calls fail.

import type { Caller } from '@tidemark/api';
import type { CallStream } from '@tidemark/client/internal';
import { errorName, TidemarkError, type Clock } from '@tidemark/core';
import { emptyForwardedCall, errorFromStatus } from '@tidemark/grpc';
import type {
  ForwardCallsRequestOutput,
  ForwardCallsResponseOutput,
  ForwardedCallOutput,
} from '@tidemark/messages';
import { CallOutbox } from './call-outbox.ts';
import type { OnOutcome } from './served-call.ts';

/** An upper bound for the numbers and tags of a call. */
const FIELD_BYTES = 64;

export interface OutgoingCall {
  readonly caller: Caller;
  readonly path: string;
  readonly request: Buffer;
  /** In ms on the monotonic clock. */
  readonly deadlineMs: number;
}

/** Returns an upper bound for the size of the call in a message. A character takes up to three bytes. */
export const outgoingBytes = ({
  caller: { principal, host, clientId },
  path,
  request,
}: OutgoingCall): number =>
  FIELD_BYTES + path.length + 3 * (principal.length + host.length + clientId.length) + request.length;

/** An entry without a call is a cancellation. */
interface UnsentEntry {
  readonly id: number;
  readonly call: OutgoingCall | undefined;
  readonly sizeBytes: number;
}

export interface CallLinkOptions {
  readonly clock: Clock;
  readonly address: string;
  readonly stream: CallStream<ForwardCallsRequestOutput, ForwardCallsResponseOutput>;
  readonly messageBytes: number;
  /** A link that is not shared carries one call, and ends with it. */
  readonly isShared: boolean;
}

export class CallLink {
  readonly #options: CallLinkOptions;
  readonly #outbox: CallOutbox<UnsentEntry>;
  readonly #pending = new Map<number, OnOutcome>();
  #lastId = 0;
  #isClosed = false;

  constructor(options: CallLinkOptions) {
    const { clock, address, stream, messageBytes } = options;
    this.#options = options;
    this.#outbox = new CallOutbox(clock, messageBytes, (entries, taken) => {
      const nowMs = clock.monotonicMs();
      stream.write({ calls: entries.map((entry) => toMessage(entry, nowMs)) }, taken);
    });
    stream.on('data', (message) => this.#receive(message));
    stream.on('error', (cause) => this.#fail(errorFromStatus(cause, address)));
    stream.on('end', () =>
      this.#fail(
        new TidemarkError('NETWORK_EXCEPTION', `${address}: the node has ended the stream of calls`),
      ),
    );
  }

  /** A closed link takes no more calls. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Sends the call with the others of this turn of the event loop, and returns its ID. */
  add(call: OutgoingCall, onOutcome: OnOutcome): number {
    const id = ++this.#lastId;
    this.#pending.set(id, onOutcome);
    this.#outbox.add(id, { id, call, sizeBytes: outgoingBytes(call) });
    return id;
  }

  /** Cancels the call, unless it already has its outcome. The other node may still carry it out. */
  withdraw(id: number): void {
    if (!this.#pending.delete(id)) return;
    if (!this.#options.isShared) this.#close();
    else if (!this.#outbox.withdraw(id))
      this.#outbox.add(id, { id, call: undefined, sizeBytes: FIELD_BYTES });
  }

  #receive({ outcomes }: ForwardCallsResponseOutput): void {
    for (const { id, errorCode, errorMessage, response } of outcomes) {
      const onOutcome = this.#pending.get(id);
      if (onOutcome === undefined) continue;
      this.#pending.delete(id);
      if (errorCode !== 0) onOutcome(new TidemarkError(errorName(errorCode), errorMessage));
      // A view would let one client keep the responses of all others in memory.
      else onOutcome(outcomes.length === 1 ? (response as Buffer) : Buffer.from(response));
    }
    if (!this.#options.isShared) this.#close();
  }

  #fail(cause: TidemarkError): void {
    if (this.#isClosed) return;
    this.#close();
    // The status of a shared stream says nothing about a single call, which may or may not have run.
    const isOwn = !this.#options.isShared || cause.error === 'NETWORK_EXCEPTION';
    const error = isOwn ? cause : new TidemarkError('NETWORK_EXCEPTION', cause.message, { cause });
    const failed = [...this.#pending.values()];
    this.#pending.clear();
    for (const onOutcome of failed) onOutcome(error);
  }

  #close(): void {
    this.#isClosed = true;
    this.#outbox.clear();
    this.#options.stream.cancel();
  }
}

function toMessage({ id, call }: UnsentEntry, nowMs: number): ForwardedCallOutput {
  if (call === undefined) return emptyForwardedCall(id, true);
  const { caller, path, request, deadlineMs } = call;
  const { principal, host, clientId } = caller;
  const timeoutMs = Math.min(Math.max(0, Math.ceil(deadlineMs - nowMs)), Number.MAX_SAFE_INTEGER);
  return { id, cancel: false, path, principal, host, clientId, timeoutMs, request };
}
