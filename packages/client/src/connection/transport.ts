// The transport port: how a client connects to an address. The default is gRPC (`grpcTransport`). The
// simulator provides its own transport, so that production clients run deterministically.
//
// Contract of a connection: all calls to an address share it, requests of a stream arrive in order, and every
// call ends. A failed call rejects with (or emits) a `TidemarkError`, or an error with a gRPC status that
// `errorFromStatus` translates.
import {
  Channel,
  type AddressFinding,
  type CallDefinition,
  type CallOptions,
  type ChannelOptions,
} from '@tidemark/grpc';

/**
 * A bidirectional stream. Ends with exactly one 'error' or 'end' event. It has no deadline, so the caller
 * must monitor it.
 */
export interface CallStream<Request, Response> {
  /** Receives each response, in order. */
  on(event: 'data', listener: (response: Response) => void): unknown;
  /** Receives the cause if the stream fails. */
  on(event: 'error', listener: (cause: unknown) => void): unknown;
  /** Called if the server ends the stream without an error. */
  on(event: 'end', listener: () => void): unknown;
  /** `taken` is called once the transport has accepted the message, but not after the stream has ended. */
  write(message: Request, taken?: () => void): unknown;
  /** Ends the request side. Responses still arrive. */
  end(): unknown;
  /** Returns the bytes that the stream's connection has received so far, including incomplete messages. */
  connectionBytes?(): number;
  /** Ends the stream at once. */
  cancel(): void;
}

export interface Connection {
  /** `host:port`. */
  readonly address: string;
  /**
   * True for the connections of a client that runs inside a broker. The broker itself ends calls to a fenced
   * peer, and watching the metadata costs no network messages there. Idle streams on such a connection
   * therefore watch the metadata instead of probing their leader.
   */
  readonly isMonitored?: boolean;
  /**
   * Sends one request and returns its response. Rejects with REQUEST_TIMED_OUT at the deadline, and with the
   * signal's reason on abort.
   */
  unary<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    options?: CallOptions,
  ): Promise<Response>;
  /** Opens a bidirectional stream. Throws NETWORK_EXCEPTION if the connection is closed. */
  stream<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response>;
  /**
   * Checks what listens at the address. Never rejects. Without a probe, first contact is limited only by the
   * timeouts of the calls.
   */
  probe?(): Promise<AddressFinding>;
  /** Begins to connect, so that a later call need not wait for that. Failures are not reported. */
  preconnect?(): void;
  /** Cancels every call. Idempotent. */
  close(): void;
}

/** Creates a connection to `host:port`. Must not throw; if the address is unreachable, the calls fail. */
export type Transport = (address: string) => Connection;

export function grpcTransport(options: ChannelOptions): Transport {
  return (address) => new Channel(address, options);
}
