// Three nodes with the sizes of the compose file, and the place from which clients reach them.
import type { LogLine } from '@tidemark/launcher';

export const NODE_IDS = [1, 2, 3];

export interface DeploymentOptions {
  /** Further settings of all nodes. */
  readonly settings: Readonly<Record<string, string>>;
  /** A PEM file with a key and a certificate. If it is set, the nodes also have a secure listener. */
  readonly keyStore: string | undefined;
}

export interface Deployment {
  /** The addresses of the nodes for this process. */
  readonly own: Readonly<Record<'grpc' | 'http', readonly string[]>>;
  /** The addresses of the nodes for a command from `asClient`. */
  readonly forClients: Readonly<Record<'grpc' | 'kafka' | 'secure', readonly string[]>>;
  /** The pids of the nodes on this machine. They change only in `start`. */
  readonly pids: readonly number[];
  /**
   * Adapts a command so that it reaches the nodes. With `hasOwnAddress`, it must be the Go program, and then
   * connects from an IP address that no other client has. That makes it another owner for the nodes.
   */
  asClient(command: readonly string[], hasOwnAddress?: boolean): readonly string[];
  /** Returns what the nodes have logged since the last call. */
  takeLog(): Promise<readonly LogLine[]>;
  /** Shuts a node down cleanly. */
  stop(id: number): Promise<unknown>;
  /** Ends a node with SIGKILL. */
  kill(id: number): Promise<unknown>;
  start(id: number): Promise<void>;
  /** Ends the nodes and removes their data. */
  dispose(): Promise<void>;
}

export const SECURE_LISTENER = 'CLIENT_SECURE';

/** `protocols` has the entries of `listener.security.protocol.map` that the nodes' other listeners need. */
export const secureSettings = (
  keyStore: string,
  ...protocols: string[]
): Readonly<Record<string, string>> => ({
  'listener.security.protocol.map': [`${SECURE_LISTENER}:SASL_SSL`, ...protocols].join(','),
  'ssl.keystore.location': keyStore,
});
