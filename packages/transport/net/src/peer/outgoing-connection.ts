// The sending side of one connection to a node: DNS, TCP, optionally TLS, the handshake, and then messages.
// Contract: `onEnd` is called once, when the connection cannot be established or breaks, but not after
// `close`.

import { connect, isIP, type LookupFunction, type Socket } from 'node:net';
import type { SilenceTimer } from '@tidemark/async';
import { hostAndPort } from '@tidemark/config';
import type { Clock, NodeId, Timer, PeerEndpoint } from '@tidemark/core';
import { LENGTH_PREFIX_BYTES } from '../frame-assembler.ts';
import { HEARTBEAT_FRAME_LENGTH } from './frame-reader.ts';
import { encodeHandshake, validateHandshake, HandshakeReader, PROTOCOL_VERSION } from './handshake.ts';
import { startHeartbeat } from './heartbeat.ts';
import type { HostResolver } from './host-resolver.ts';

/** An attempt is slow after this time, in ms. Nodes normally respond within milliseconds. */
export const SLOW_CONNECT_MS = 1_000;
/** Time limit for each step after the DNS lookup, in ms. */
export const CONNECT_STEP_TIMEOUT_MS = 30_000;
/**
 * Time limit for each address of a name except the last one, in ms. With Node's 250 ms, the first address of
 * a distant node always fails.
 */
const ADDRESS_TIMEOUT_MS = 2_000;
/** Time for sending the remaining messages after `close`, in ms. */
const CLOSE_TIMEOUT_MS = 500;

/** `refused`: the host refuses connections, so the process does not run. */
export type DisconnectReason = 'refused' | 'failed';

type Step = 'the DNS lookup' | 'the TCP connection' | 'the TLS handshake' | 'the handshake between the nodes';

export interface OutgoingConnectionOptions {
  readonly self: NodeId;
  readonly to: NodeId;
  readonly endpoint: PeerEndpoint;
  readonly clock: Clock;
  readonly hosts: Pick<HostResolver, 'addressesOf'>;
  /** A peer without a sign of life for this time is lost, in ms. */
  readonly silenceMs: number;
  /** Performs the TLS handshake. Default: plaintext. */
  readonly secure?: ((socket: Socket, host: string) => Promise<Socket>) | undefined;
  /** The connection can be used. */
  readonly onOpen: () => void;
  /** The connection is not open after `SLOW_CONNECT_MS`. The attempt continues. */
  readonly onSlow: () => void;
  readonly onEnd: (end: DisconnectReason) => void;
  /**
   * Reports why an attempt is slow, or why the connection failed. Not called if the other node has ended or
   * refuses connections.
   */
  readonly onProblem: (address: string, cause: string) => void;
}

const beat = Buffer.alloc(LENGTH_PREFIX_BYTES);
beat.writeUInt32BE(HEARTBEAT_FRAME_LENGTH);

export class OutgoingConnection {
  readonly #options: OutgoingConnectionOptions;
  readonly #hello = new HandshakeReader();
  readonly #slow: Timer;
  #step: Step = 'the DNS lookup';
  #deadline: Timer | undefined;
  /** The TCP connection, and after the TLS handshake the encrypted one. */
  #socket: Socket;
  #heartbeat: SilenceTimer | undefined;
  #isWriting = false;
  #isClosed = false;

  constructor(options: OutgoingConnectionOptions) {
    this.#options = options;
    const { endpoint, clock, secure } = options;
    this.#slow = clock.setTimer(SLOW_CONNECT_MS, () => {
      this.#report(`${this.#step} is not complete after ${SLOW_CONNECT_MS} ms; still trying`);
      options.onSlow();
    });
    if (isIP(endpoint.host) !== 0) this.#begin('the TCP connection');
    this.#socket = connect({
      host: endpoint.host,
      port: endpoint.port,
      noDelay: true,
      lookup: this.#lookup,
      autoSelectFamily: true,
      autoSelectFamilyAttemptTimeout: ADDRESS_TIMEOUT_MS,
    });
    this.#socket.on('error', (error) => this.#closed(error));
    this.#socket.on('close', () => this.#closed(undefined));
    this.#socket.once('connect', () => {
      if (secure === undefined) this.#greet();
      else this.#secure(secure);
    });
  }

  /**
   * Writes all parts at once. `onWritten` is called when the system has taken them. The previous write must
   * be finished.
   */
  write(parts: readonly Uint8Array[], onWritten: () => void): void {
    const last = parts.length - 1;
    this.#isWriting = true;
    const written = (error?: Error | null): void => {
      this.#isWriting = false;
      if (!error && !this.#isClosed) onWritten();
    };
    if (last > 0) this.#socket.cork();
    for (let at = 0; at < last; at++) this.#socket.write(parts[at]!);
    this.#socket.write(parts[last]!, written);
    if (last > 0) this.#socket.uncork();
  }

  /** Closes the connection after everything has been sent. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stopTimers();
    if (this.#heartbeat === undefined) {
      this.#socket.destroy();
      return;
    }
    const stuck = this.#options.clock.setTimer(CLOSE_TIMEOUT_MS, () => this.#socket.destroy());
    this.#socket.once('close', () => stuck.cancel());
    this.#socket.end();
  }

  /**
   * Resolves the host through the shared `HostResolver`. It always returns a list, because with
   * `autoSelectFamily` Node always requests all addresses.
   */
  readonly #lookup: LookupFunction = (host, _options, callback) => {
    this.#options.hosts.addressesOf(host).then(
      (addresses) => {
        if (this.#isClosed) return;
        this.#begin('the TCP connection');
        callback(null, [...addresses]);
      },
      (error: unknown) => callback(error as Error, []),
    );
  };

  #begin(step: Step): void {
    this.#step = step;
    this.#deadline?.cancel();
    this.#deadline = this.#options.clock.setTimer(CONNECT_STEP_TIMEOUT_MS, () =>
      this.#fail(`${step} is not complete after ${CONNECT_STEP_TIMEOUT_MS} ms`),
    );
  }

  #stopTimers(): void {
    this.#slow.cancel();
    this.#deadline?.cancel();
    this.#heartbeat?.cancel();
  }

  #closed(error: Error | undefined): void {
    // During the TLS handshake, `secure` reports why the connection ends.
    if (this.#step === 'the TLS handshake') return;
    const errors = error === undefined ? [] : errorsIn(error);
    if (errors.length > 0 && errors.every(({ code }) => code === 'ECONNREFUSED')) this.#end('refused');
    else if (this.#heartbeat === undefined) {
      const cause = errors.map(({ message }) => message).join('; ') || 'the other side closed the connection';
      this.#fail(`${this.#step} failed: ${cause}`);
    } else if (errors.every(({ code }) => code === 'ECONNRESET' || code === 'EPIPE')) this.#end('failed');
    else this.#fail(`the connection broke: ${errors[0]!.message}`);
  }

  #end(end: DisconnectReason): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stopTimers();
    this.#socket.destroy();
    this.#options.onEnd(end);
  }

  #secure(secure: (socket: Socket, host: string) => Promise<Socket>): void {
    this.#begin('the TLS handshake');
    secure(this.#socket, this.#options.endpoint.host).then(
      (secured) => {
        this.#socket = secured;
        if (this.#isClosed) {
          secured.destroy();
          return;
        }
        secured.on('error', (error) => this.#closed(error));
        secured.on('close', () => this.#closed(undefined));
        this.#greet();
      },
      (cause: unknown) => this.#fail(cause instanceof Error ? cause.message : String(cause)),
    );
  }

  #greet(): void {
    const { self, to } = this.#options;
    this.#begin('the handshake between the nodes');
    this.#socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    this.#socket.write(encodeHandshake({ version: PROTOCOL_VERSION, from: self, to }));
  }

  /** After the handshake, the other node only sends signs of life. */
  #receive(chunk: Buffer): void {
    if (this.#heartbeat !== undefined) this.#heartbeat.heard();
    else if (!this.#isClosed) this.#read(chunk);
  }

  #read(chunk: Buffer): void {
    const { self, to, clock, silenceMs, onOpen } = this.#options;
    this.#hello.add(chunk);
    const { hello, stranger } = this.#hello;
    const fault = stranger ?? (hello && validateHandshake(hello, self, to));
    if (fault !== undefined) {
      this.#fail(fault);
      return;
    }
    if (hello === undefined) return;
    this.#stopTimers();
    this.#heartbeat = startHeartbeat({
      clock,
      silenceMs,
      beat: () => {
        if (!this.#isWriting) this.#socket.write(beat);
      },
      onSilent: () => this.#fail(`no sign of life for ${silenceMs} ms`),
    });
    onOpen();
  }

  #fail(cause: string): void {
    if (this.#isClosed) return;
    this.#report(cause);
    this.#end('failed');
  }

  #report(cause: string): void {
    const { endpoint, onProblem } = this.#options;
    onProblem(hostAndPort(endpoint.host, endpoint.port), cause);
  }
}

/** A host name can have several addresses, each with its own error. */
const errorsIn = (error: Error): readonly NodeJS.ErrnoException[] =>
  error instanceof AggregateError ? (error.errors as Error[]) : [error];
