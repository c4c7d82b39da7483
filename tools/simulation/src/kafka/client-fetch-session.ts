// A consumer's side of a fetch session with one broker (KIP-227), like Java's FetchSessionHandler. After a
// full request, it sends only the partitions that have changed. Any error starts a new session.

import { type Leader, type TopicPartition } from './kafka-client.ts';

export interface FetchPosition extends TopicPartition {
  readonly name: string;
  readonly leader: Leader;
  readonly offset: number;
}

export interface SessionUpdate {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  readonly changed: readonly FetchPosition[];
  readonly forgotten: readonly FetchPosition[];
}

const NO_SESSION = 0;
const INITIAL_EPOCH = 0;
const FINAL_EPOCH = -1;

export class ClientFetchSession {
  readonly #isEnabled: boolean;
  #id = NO_SESSION;
  #epoch = INITIAL_EPOCH;
  #sent = new Map<string, FetchPosition>();

  constructor(isEnabled: boolean) {
    this.#isEnabled = isEnabled;
  }

  /** The fields of the next request, which reads `positions`. */
  update(positions: readonly FetchPosition[]): SessionUpdate {
    const before = this.#sent;
    const sent = new Map(positions.map((position) => [position.name, position]));
    this.#sent = sent;
    const sessionId = this.#id;
    const sessionEpoch = this.#isEnabled ? this.#epoch : FINAL_EPOCH;
    if (sessionEpoch <= INITIAL_EPOCH) return { sessionId, sessionEpoch, changed: positions, forgotten: [] };
    const changed = positions.filter(({ name, offset, leader }) => {
      const known = before.get(name);
      return known?.offset !== offset || known.leader.epoch !== leader.epoch;
    });
    return {
      sessionId,
      sessionEpoch,
      changed,
      forgotten: [...before.values()].filter(({ name }) => !sent.has(name)),
    };
  }

  succeeded(sessionId: number): void {
    this.#id = sessionId;
    this.#epoch = sessionId === NO_SESSION ? INITIAL_EPOCH : this.#epoch + 1;
  }

  /** The next request closes the session, if the broker still has it. */
  failed(): void {
    this.#epoch = INITIAL_EPOCH;
  }
}
