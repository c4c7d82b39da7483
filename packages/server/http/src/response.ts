// Writes the response of an exchange. Contract: its bytes are charged until the transport has taken them, and
// nothing is written after its end, or after the client has gone.

import type { OutgoingHttpHeaders } from 'node:http';
import { CHUNK_HEAP_BYTES, MemoryMeter, SMALL_MESSAGE } from '@tidemark/async';
import type { Reply } from './errors.ts';
import { SECURITY_HEADERS } from './origin-policy.ts';
import type { Exchange } from './transport/exchange.ts';

export class Response {
  /** The headers that the response has whatever its status. */
  commonHeaders = SECURITY_HEADERS;
  /** True once the status is written. */
  hasBegun = false;
  /** True if the status is below 300. */
  hasSucceeded = false;
  readonly #exchange: Exchange;
  #meter: MemoryMeter | undefined;
  #unsentCount = 0;
  #unsentBytes = 0;
  #hasEnded = false;

  constructor(exchange: Exchange) {
    this.#exchange = exchange;
  }

  get isClosed(): boolean {
    return this.#hasEnded || this.#exchange.isClosed;
  }

  /** Charges the body of a reply until the exchange closes. Throws THROTTLING_QUOTA_EXCEEDED. */
  pay({ body }: Reply): void {
    if (body.length > SMALL_MESSAGE.bufferBytes) this.#charge(body.length);
  }

  /** Sends a whole response. The price of a call includes that of an error. */
  send({ status, headers, body }: Reply): void {
    const content = status !== 204 && { 'content-type': 'application/json', 'content-length': body.length };
    this.begin(Object.assign({}, content, headers), status);
    this.end(body);
  }

  begin(headers: OutgoingHttpHeaders, status = 200): void {
    if (this.isClosed) return;
    this.hasBegun = true;
    this.hasSucceeded = status < 300;
    this.#exchange.writeHead(status, Object.assign({}, this.commonHeaders, headers));
  }

  /** Throws THROTTLING_QUOTA_EXCEEDED, and then writes nothing. */
  write(bytes: Buffer, written?: () => void): void {
    if (this.isClosed) return;
    this.#charge(bytes.length);
    this.#exchange.write(bytes, () => {
      this.#unsentCount -= 1;
      this.#unsentBytes -= bytes.length;
      this.#meter!.set(this.#unsentCount * CHUNK_HEAP_BYTES, this.#unsentBytes);
      written?.();
    });
  }

  /** `last` is not charged. */
  end(last?: Buffer): void {
    if (this.isClosed) return;
    this.#hasEnded = true;
    this.#exchange.end(last);
  }

  #charge(bytes: number): void {
    const { memory } = this.#exchange;
    this.#meter ??= new MemoryMeter(memory, SMALL_MESSAGE);
    if (!this.#meter.set((this.#unsentCount + 1) * CHUNK_HEAP_BYTES, this.#unsentBytes + bytes))
      throw memory.shortageError(CHUNK_HEAP_BYTES, bytes);
    this.#unsentCount += 1;
    this.#unsentBytes += bytes;
  }
}
