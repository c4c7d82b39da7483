// The calls from a test process to its guard process. Both run the same version, so the messages have no
// version.
import type { PeerLinkMode } from '@tidemark/launcher';

export interface GuardCalls {
  /** Returns `controller.quorum.voters` for each of the nodes 1 to `nodes`, with links between them. */
  link(nodes: number): readonly string[];
  /** Sets the port on which node `id` accepts connections from other nodes. */
  moveTo(id: number, port: number): void;
  /** Refuses connections to node `id`. */
  refuse(id: number): void;
  /** Sets the state of all links from and to node `id`. */
  set(id: number, state: PeerLinkMode): void;
  /** Kills the process if the test process exits first. */
  watch(pid: number): void;
  forget(pid: number): void;
}

export type GuardMethod = keyof GuardCalls;

export interface GuardRequest {
  readonly call: number;
  readonly method: GuardMethod;
  readonly parameters: readonly never[];
}

export interface GuardResponse {
  readonly call: number;
  readonly result?: unknown;
  readonly error?: string;
}
