// A Kafka client that sends exactly what a test specifies, including requests that no real client sends.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { WireReader, type MessageSchema } from '@tidemark/codec';
import type { Api, RequestOf, ResponseOf } from '../src/wire/api.ts';
import { encodeRequest } from '../src/wire/client-codec.ts';
import { responseHeader, responseHeaderVersion } from '../src/wire/header.ts';

type AnyApi = Api<never, never>;

/** One request as it is sent, with its length. */
export function encoded<A>(
  api: A,
  version: number,
  request: Partial<RequestOf<A>>,
  correlationId = 0,
): Buffer {
  return encodeRequest(api as AnyApi, { apiVersion: version, correlationId, clientId: 'test' }, request);
}

/** The message after its length. */
export function framed(message: Uint8Array, length = message.length): Buffer {
  const start = Buffer.alloc(4);
  start.writeInt32BE(length);
  return Buffer.concat([start, message]);
}

export class RawClient {
  readonly socket: Socket;
  readonly closed: Promise<unknown>;
  #received = Buffer.alloc(0);
  #correlationId = 0;

  private constructor(socket: Socket) {
    this.socket = socket;
    this.closed = once(socket, 'close');
    socket.on('error', () => undefined);
  }

  static async connect(port: number): Promise<RawClient> {
    const socket = connect(port, '127.0.0.1');
    await once(socket, 'connect');
    return new RawClient(socket);
  }

  /** Sends a request without waiting. Returns its correlation ID. */
  send<A>(api: A, version: number, request: Partial<RequestOf<A>>): number {
    const correlationId = this.#correlationId++;
    this.socket.write(encoded(api, version, request, correlationId));
    return correlationId;
  }

  sendFrame(message: Uint8Array): void {
    this.socket.write(framed(message));
  }

  /** Receives the next response. */
  async receive<A>(
    api: A,
    version: number,
  ): Promise<{ readonly correlationId: number; readonly response: ResponseOf<A> }> {
    const reader = new WireReader(await this.receiveFrame());
    const { correlationId } = responseHeader.read(reader, responseHeaderVersion(api as AnyApi, version));
    const schema = (api as AnyApi).response as unknown as MessageSchema<unknown, unknown>;
    return { correlationId, response: schema.read(reader, version) as ResponseOf<A> };
  }

  async receiveFrame(): Promise<Buffer> {
    for (;;) {
      const length = this.#received.length < 4 ? Infinity : 4 + this.#received.readInt32BE(0);
      if (this.#received.length >= length) {
        const frame = this.#received.subarray(4, length);
        this.#received = this.#received.subarray(length);
        return frame;
      }
      const chunk = (await Promise.race([once(this.socket, 'data'), this.closed])) as [unknown];
      if (!Buffer.isBuffer(chunk[0])) throw new Error('the broker closed the connection');
      this.#received = Buffer.concat([this.#received, chunk[0]]);
    }
  }

  async call<A>(api: A, version: number, request: Partial<RequestOf<A>>): Promise<ResponseOf<A>> {
    this.send(api, version, request);
    return (await this.receive(api, version)).response;
  }
}
