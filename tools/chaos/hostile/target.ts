// What all attacks share.
import { connect, type Socket } from 'node:net';

export interface Target {
  readonly host: string;
  readonly port: number;
  /** The listener that requires authentication. */
  readonly saslPort: number;
  /** The listener for the Kafka protocol, and the one that also requires authentication. */
  readonly kafkaPort: number;
  readonly kafkaSaslPort: number;
  /** The listener for nodes, with TLS. */
  readonly peerPort: number;
  /** PEM files with a client certificate signed by the cluster's authority, and its key. */
  readonly clientCertificate: string;
  readonly clientKey: string;
}

/** Ends at the given time of `performance.now()`. */
export type Timed = (target: Target, untilMs: number) => Promise<void>;

/** All attacks come from this address, which distinguishes them from the healthy client. */
export const FROM = '127.0.0.2';
export const MIB = 1024 * 1024;
export const running = (untilMs: number): boolean => performance.now() < untilMs;
export const ignore = (): void => undefined;

export function tcp({ host, port }: Pick<Target, 'host' | 'port'>): Socket {
  const socket = connect({ host, port, localAddress: FROM });
  socket.on('error', ignore);
  socket.resume();
  return socket;
}
