// Calls gRPC's handlers for one HTTP request, one after the other. Contract: requests and responses pass as
// Protobuf, so the limits of gRPC's decoders apply. After `cancel`, no pending promise settles.

import type { MethodDefinition } from '@grpc/grpc-js';
import { openRequestAccount, reservedForRequests, SMALL_MESSAGE, type MemoryAccount } from '@tidemark/async';
import { AdaptedCall, type AdaptedRequest, type RegisteredMethod, type SharedServing } from '@tidemark/grpc';
import { HttpError } from './errors.ts';

/** An RPC with the codecs of its clients. */
type Rpc<Request, Response> = Pick<MethodDefinition<Request, never>, 'path' | 'requestSerialize'> &
  Pick<MethodDefinition<never, Response>, 'responseDeserialize'>;

type OnMessage<Message> = (message: Message, written: () => void) => void;

export class HandlerCalls {
  /** True once a handler has got a request, so that it may have stored something. */
  hasBegun = false;
  readonly #methods: SharedServing['methods'];
  readonly #request: AdaptedRequest;
  #call: AdaptedCall | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isCancelled = false;

  constructor(methods: SharedServing['methods'], request: AdaptedRequest) {
    this.#methods = methods;
    this.#request = request;
  }

  /** Resolves with the encoded response of a unary RPC. */
  async encoded(path: string, request: Buffer): Promise<Buffer> {
    let response: Buffer;
    await this.#run(path, request, (message) => (response = message));
    return response!;
  }

  async unary<Request, Response>(rpc: Rpc<Request, Response>, request: Request): Promise<Response> {
    return rpc.responseDeserialize(await this.encoded(rpc.path, rpc.requestSerialize(request)));
  }

  /** Resolves at the end of the stream, or cancels it after `maxMs`. Rejects if `onMessage` throws. */
  stream<Request, Response>(
    rpc: Rpc<Request, Response>,
    request: Request,
    onMessage: OnMessage<Response>,
    maxMs?: number,
  ): Promise<void> {
    const decode: OnMessage<Buffer> = (bytes, written) => onMessage(rpc.responseDeserialize(bytes), written);
    return this.#run(rpc.path, rpc.requestSerialize(request), decode, maxMs);
  }

  /**
   * Waits until the objects of a request fit into the node's memory. The returned account, if there is one,
   * releases them. Rejects with THROTTLING_QUOTA_EXCEEDED.
   */
  async chargeObjects(heapBytes: number): Promise<MemoryAccount | undefined> {
    const account = openRequestAccount(this.#request.memory, heapBytes);
    if (account === undefined || (await account.wait(heapBytes))) return account;
    throw account.shortageError(heapBytes);
  }

  /** Ends the running call, and prevents further ones. It is idempotent. */
  cancel(): void {
    this.#isCancelled = true;
    this.#endCall();
  }

  #endCall(): void {
    clearTimeout(this.#timer);
    this.#call?.cancel();
  }

  async #run(path: string, request: Buffer, onMessage: OnMessage<Buffer>, maxMs?: number): Promise<void> {
    const method = this.#find(path);
    const { memory } = this.#request;
    if (request.length > SMALL_MESSAGE.bufferBytes)
      memory.demandOrThrow(0, request.length, reservedForRequests(request.length));
    const heapBytes = method.definition.requestHeapBytes?.(request, memory.node.requests.heap.maxBytes) ?? 0;
    if (heapBytes > SMALL_MESSAGE.heapBytes) await this.chargeObjects(heapBytes);
    await new Promise<void>((resolve, reject) => {
      if (this.#isCancelled) return;
      const finish = (thrown?: Error): void => {
        this.#endCall();
        if (thrown === undefined) resolve();
        else reject(thrown);
      };
      if (maxMs !== undefined) this.#timer = setTimeout(finish, maxMs);
      this.hasBegun = true;
      this.#call = new AdaptedCall(method, this.#request, {
        onMessage(message, written) {
          try {
            onMessage(message, written);
          } catch (thrown) {
            finish(thrown as Error);
          }
        },
        onEnd: finish,
      });
      this.#call.start(request);
    });
  }

  #find(path: string): RegisteredMethod {
    const method = this.#methods.get(path);
    if (method !== undefined) return method;
    throw new HttpError(501, 'BROKER_NOT_AVAILABLE', 'this node is only a controller; use a broker');
  }
}
