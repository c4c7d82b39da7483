// The receiving side of one connection from a node: the handshake and then messages. Contract: nothing is
// received after `close`.

import type { Socket } from 'node:net';
import type { SilenceTimer } from '@tidemark/async';
import type { Clock, NodeId, Timer } from '@tidemark/core';
import { normalizeIpAddress } from '../connection-acceptor.ts';
import type { ReceiveAllocation, ReceiveMemory } from '../receive-memory.ts';
import { readSocket } from '../socket-reader.ts';
import { FrameReader } from './frame-reader.ts';
import {
  ANY_NODE,
  encodeHandshake,
  validateHandshake,
  HandshakeReader,
  PROTOCOL_VERSION,
} from './handshake.ts';
import { startHeartbeat } from './heartbeat.ts';

/** Time limit for the handshake, in ms. Nodes give up earlier and try again. */
export const HANDSHAKE_TIMEOUT_MS = 5_000;

export interface IncomingConnectionOptions {
  readonly self: NodeId;
  readonly socket: Socket;
  readonly clock: Clock;
  /** A peer without a sign of life for this time is lost, in ms. */
  readonly silenceMs: number;
  /** Connections with longer messages are closed. */
  readonly maxMessageBytes: number;
  /** Memory for incomplete messages, shared by all connections. */
  readonly received: ReceiveMemory;
  readonly onMessage: (from: NodeId, payload: Buffer) => void;
  /** See `Network.onArriving`. */
  readonly onArriving: (from: NodeId, firstByte: number) => void;
  /** The connection is closed because of what the other side sent. */
  readonly onRefused: (remoteAddress: string, reason: string) => void;
  /** Takes over the connection if the node makes gRPC calls on it; see `PeerCalls`. */
  readonly onCalls?: ((socket: Socket) => void) | undefined;
}

const beat = Buffer.alloc(1);
/**
 * The start of the HTTP/2 connection preface. Clients send these bytes together, so they can be matched
 * within a single chunk.
 */
const HTTP2 = Buffer.from('PRI * HTTP/2');

export class IncomingConnection implements ReceiveAllocation {
  readonly address: string;
  /** A connection receives one message at a time. */
  readonly connection = this;
  readonly #options: IncomingConnectionOptions;
  readonly #hello = new HandshakeReader();
  readonly #deadline: Timer;
  #frames: FrameReader | undefined;
  #heartbeat: SilenceTimer | undefined;
  #isClosed = false;

  constructor(options: IncomingConnectionOptions) {
    this.#options = options;
    const { socket, clock } = options;
    this.address = normalizeIpAddress(socket.remoteAddress ?? '');
    this.#deadline = clock.setTimer(HANDSHAKE_TIMEOUT_MS, () =>
      this.#refuse(`it did not complete the handshake within ${HANDSHAKE_TIMEOUT_MS} ms`),
    );
    socket.on('data', (chunk: Buffer) => this.#greet(chunk));
    socket.once('close', () => this.close());
    // 'close' follows. A broken connection is not an error of this node.
    socket.on('error', () => undefined);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#deadline.cancel();
    this.#heartbeat?.cancel();
    this.#frames?.stop();
    this.#options.received.end(this);
    this.#options.socket.destroy();
  }

  /**
   * Called by `ReceiveMemory` when the memory for messages is full and this connection uses the most. Closes
   * the connection.
   */
  abandon(): void {
    this.#refuse('this node has no memory for more messages, and this connection uses the most');
  }

  #refuse(reason: string): void {
    if (this.#isClosed) return;
    this.#options.onRefused(this.address, reason);
    this.close();
  }

  #greet(chunk: Buffer): void {
    if (this.#isClosed) return;
    const { self, socket, clock, silenceMs, onCalls } = this.#options;
    if (onCalls !== undefined && HTTP2.equals(chunk.subarray(0, HTTP2.length))) {
      this.#handOver(chunk, onCalls);
      return;
    }
    const taken = this.#hello.add(chunk);
    const { hello, stranger } = this.#hello;
    if (stranger !== undefined) {
      this.#refuse(stranger);
      return;
    }
    if (hello === undefined) return;
    // Respond before validating the handshake. Even if this node then closes the connection, the other node
    // needs the response to report a wrong address or version.
    socket.write(encodeHandshake({ version: PROTOCOL_VERSION, from: self, to: hello.from }));
    if (hello.to === ANY_NODE) {
      this.close();
      return;
    }
    const fault = validateHandshake(hello, self);
    if (fault !== undefined) {
      this.#refuse(fault);
      return;
    }
    this.#deadline.cancel();
    this.#heartbeat = startHeartbeat({
      clock,
      silenceMs,
      beat: () => socket.write(beat),
      onSilent: () => this.close(),
    });
    const frames = this.#reader(hello.from);
    this.#frames = frames;
    socket.removeAllListeners('data');
    readSocket(socket, {
      target: () => frames.target,
      receive: (next) => {
        this.#heartbeat?.heard();
        frames.read(next);
        const { firstByte } = frames;
        if (firstByte !== undefined) this.#options.onArriving(hello.from, firstByte);
      },
    });
    frames.read(chunk, taken);
  }

  #handOver(chunk: Buffer, onCalls: (socket: Socket) => void): void {
    const { socket, received } = this.#options;
    this.#isClosed = true;
    this.#deadline.cancel();
    received.end(this);
    socket.removeAllListeners('data');
    socket.pause();
    socket.unshift(chunk);
    onCalls(socket);
  }

  #reader(from: NodeId): FrameReader {
    const { maxMessageBytes, received, onMessage } = this.#options;
    return new FrameReader({
      maxBytes: maxMessageBytes,
      memory: received,
      onMessage: (payload) => onMessage(from, payload),
      onHeld: (bytes) => received.hold(this, bytes),
      onTooLong: (bytes) =>
        this.#refuse(
          `node ${from} sent a message of ${bytes} bytes, and the limit is ${maxMessageBytes}; give all nodes the same socket.request.max.bytes and replica.fetch.response.max.bytes`,
        ),
    });
  }
}
