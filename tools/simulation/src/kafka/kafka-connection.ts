// A client's connection to one broker, like that of Java's NetworkClient: responses must arrive in the order
// of the requests, and a timeout closes the connection, which fails all requests in flight.

import { type Timer } from '@tidemark/core';
import { type Api, type ByteStream, decodeResponse, encodeRequest, FrameDecoder } from '@tidemark/kafka';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';

const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;

interface InFlight {
  readonly api: Api<unknown, unknown>;
  readonly version: number;
  readonly correlationId: number;
  readonly timeout: Timer;
  readonly resolve: (response: unknown) => void;
}

export class KafkaConnection {
  readonly #world: SimWorld;
  readonly #clientId: string;
  readonly #stream: ByteStream;
  readonly #frames = new FrameDecoder(MAX_RESPONSE_BYTES);
  readonly #inFlight: InFlight[] = [];
  #nextCorrelationId = 0;
  #isClosed = false;

  constructor(world: SimWorld, clientId: string, stream: ByteStream) {
    this.#world = world;
    this.#clientId = clientId;
    this.#stream = stream;
    stream.onData((chunk) => {
      this.#frames.add(chunk);
      for (let next = this.#frames.next(); next !== undefined; next = this.#frames.next())
        this.#receive(next);
    });
    stream.onClose(() => this.close());
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get requestsInFlight(): number {
    return this.#inFlight.length;
  }

  /** Resolves with undefined if the connection closes first. */
  send(api: Api<unknown, unknown>, version: number, request: object, timeoutMs: number): Promise<unknown> {
    const correlationId = this.#nextCorrelationId++;
    const header = { apiVersion: version, correlationId, clientId: this.#clientId };
    this.#stream.write([{ parts: [encodeRequest(api, header, request)] }]);
    const timeout = this.#world.clock.after(timeoutMs, () => this.close());
    return new Promise((resolve) => this.#inFlight.push({ api, version, correlationId, timeout, resolve }));
  }

  close(): void {
    this.#isClosed = true;
    this.#stream.destroy();
    for (const { timeout, resolve } of this.#inFlight.splice(0)) {
      timeout.cancel();
      resolve(undefined);
    }
  }

  #receive(message: Buffer): void {
    const [first] = this.#inFlight;
    const correlationId = message.readInt32BE(0);
    if (correlationId !== first?.correlationId) {
      const what = `${this.#clientId} got response ${correlationId}, but expected ${first?.correlationId ?? 'none'}`;
      this.#world.violations.report('protocol-error', what);
      return;
    }
    this.#inFlight.shift();
    first.timeout.cancel();
    first.resolve(decodeResponse(first.api, first.version, message).response);
  }
}
