// Serves a stream of PeerService: the unary calls that another node makes for its clients.
//
// Contract: all clients of that node share the stream, so it never pauses, and a call fails alone. The
// original client pays for a call from its arrival until its response is handed to the transport.

import { ownerOf, type MessageStream, type StreamHandler } from '@tidemark/api';
import {
  CHUNK_HEAP_BYTES,
  openRequestAccount,
  RESERVED_PARTS,
  reservedForRequests,
  SMALL_MESSAGE,
  type MemoryAccount,
} from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import type { PricedMethod } from '@tidemark/grpc';
import type {
  ForwardCallsRequestOutput,
  ForwardCallsResponseOutput,
  ForwardedCallOutput,
  ForwardedOutcomeOutput,
} from '@tidemark/messages';
import { CallOutbox, MESSAGE_BYTES } from './call-outbox.ts';
import { clientError, ServedCall, type LocalNode } from './served-call.ts';

/** The heap of a call without its request, its handler and the strings that name its caller. */
const CALL_BYTES = 3 * 1024;
/** An upper bound for the numbers and tags of an outcome. */
const FIELD_BYTES = 40;
const EMPTY = Buffer.alloc(0);

export type ForwardedCallStream = MessageStream<ForwardCallsRequestOutput, ForwardCallsResponseOutput>;

interface UnsentOutcome extends ForwardedOutcomeOutput {
  readonly sizeBytes: number;
}

export class ForwardedCalls implements StreamHandler {
  readonly #node: LocalNode;
  readonly #outbox: CallOutbox<UnsentOutcome>;
  /** The accounts of the calls whose outcome is not sent yet. */
  readonly #accounts = new Map<number, MemoryAccount>();
  readonly #running = new Map<number, ServedCall>();
  #onIdle: (() => void) | undefined;

  constructor(node: LocalNode, stream: ForwardedCallStream) {
    this.#node = node;
    this.#outbox = new CallOutbox(node.context.clock, MESSAGE_BYTES, (outcomes, taken) => {
      // The transport charges the message to the stream, and finds the room that this has freed.
      for (const { id } of outcomes) this.#forget(id);
      stream.send({ outcomes: [...outcomes] }, taken);
    });
    stream.onMessage(({ calls }) => {
      for (const call of calls) {
        this.#forget(call.id);
        if (!call.cancel) this.#accept(call);
      }
    });
    stream.onHalfClose(() => stream.end());
  }

  /** Pending calls still get their response when the node shuts down. */
  drain(): Promise<void> {
    if (this.#accounts.size === 0) return Promise.resolve();
    return new Promise((resolve) => (this.#onIdle = resolve));
  }

  close(): void {
    for (const id of this.#accounts.keys()) this.#forget(id);
  }

  #accept({ id, path, principal, host, clientId, timeoutMs, request }: ForwardedCallOutput): void {
    const node = this.#node;
    const caller = { principal, host, clientId };
    // A running call has an account of its own, which ends before its response is sent.
    const account = node.context.memory.open(ownerOf(caller), { end: (error) => this.#drop(id, error) });
    this.#accounts.set(id, account);
    const method = node.methods.get(path);
    if (method?.request === undefined) {
      const text = `this node serves no unary method ${path}; check its roles and its version`;
      this.#respond(id, clientError(node, new TidemarkError('INVALID_REQUEST', text)));
      return;
    }
    const call = new ServedCall(node, method, caller, Math.max(0, timeoutMs), (outcome) =>
      this.#respond(id, outcome),
    );
    this.#running.set(id, call);
    const heapBytes =
      CALL_BYTES + SMALL_MESSAGE.heapBytes + 2 * (principal.length + host.length + clientId.length);
    const bytes = Math.max(request.length, SMALL_MESSAGE.bufferBytes);
    if (call.memory.demand(heapBytes, bytes, Math.max(RESERVED_PARTS.call, reservedForRequests(bytes))))
      // The request is copied, because it is a view of a pooled message.
      call.start(Buffer.from(request), (encoded) => payForObjects(call, method.codec, encoded));
    else call.fail(call.memory.shortageError(heapBytes, bytes));
  }

  #respond(id: number, outcome: Buffer | TidemarkError): void {
    this.#running.delete(id);
    if (outcome instanceof TidemarkError) {
      const { code, detail } = outcome;
      const sizeBytes = FIELD_BYTES + 3 * detail.length;
      this.#outbox.add(id, { id, errorCode: code, errorMessage: detail, response: EMPTY, sizeBytes });
      return;
    }
    // The call has just released its price, so there is always room for a small response.
    const account = this.#accounts.get(id)!;
    const { length } = outcome;
    if (account.demand(CHUNK_HEAP_BYTES, length, length > MESSAGE_BYTES ? RESERVED_PARTS.refusal : 0))
      this.#outbox.add(id, {
        id,
        errorCode: 0,
        errorMessage: '',
        response: outcome,
        sizeBytes: FIELD_BYTES + length,
      });
    else this.#drop(id, account.shortageError(CHUNK_HEAP_BYTES, length));
  }

  /** Replaces a response for which there is no memory. The call has run, so the error must not deny that. */
  #drop(id: number, shortage: TidemarkError): void {
    this.#running.get(id)?.end();
    this.#accounts.get(id)?.close();
    this.#respond(id, clientError(this.#node, new TidemarkError('NETWORK_EXCEPTION', shortage.message)));
  }

  #forget(id: number): void {
    const account = this.#accounts.get(id);
    if (account === undefined) return;
    this.#running.get(id)?.end();
    this.#running.delete(id);
    this.#outbox.withdraw(id);
    this.#accounts.delete(id);
    account.close();
    if (this.#accounts.size === 0) this.#onIdle?.();
  }
}

function payForObjects(
  { memory }: ServedCall,
  codec: PricedMethod,
  request: Buffer,
): Promise<void> | undefined {
  const heapBytes = codec.requestHeapBytes?.(request, memory.node.requests.heap.maxBytes) ?? 0;
  const decoded = openRequestAccount(memory, heapBytes);
  if (decoded === undefined || decoded.tryCharge(heapBytes)) return undefined;
  return decoded.wait(heapBytes).then((isGranted) => {
    if (!isGranted && !memory.isClosed) throw decoded.shortageError(heapBytes);
  });
}
