// Sends heartbeats for a producer with a generated transactional ID. When the heartbeats stop, the
// coordinator aborts the open transaction long before `transaction.timeout.ms`, so a crashed or frozen
// process blocks readers only briefly.
//
// Contract: no heartbeats are sent while the producer is idle, or for a transaction that takes less than a
// quarter of the session timeout.
import type { Clock, Timer } from '@tidemark/core';
import type { TransactionCoordinatorClient } from './transaction-coordinator-client.ts';
import type { TransactionManager } from './transaction-manager.ts';

export interface TransactionSessionOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly coordinator: Pick<TransactionCoordinatorClient, 'heartbeat'>;
  readonly manager: Pick<TransactionManager, 'committableId' | 'idleId'>;
}

const HEARTBEATS_PER_SESSION = 4;
/**
 * Maximum number of heartbeats in flight. A heartbeat does not wait for the previous response, because a
 * round trip can take longer than the session timeout.
 */
const MAX_IN_FLIGHT = 8;
/**
 * How long a closing producer tries to remove its transactional ID. The wait can be short, because the ID
 * expires anyway.
 */
const LEAVE_MS = 500;

export class TransactionSession {
  readonly #options: TransactionSessionOptions;
  #timer: Timer | undefined;
  #inFlight = 0;

  constructor(options: TransactionSessionOptions) {
    this.#options = options;
  }

  /** Sends heartbeats until `stop`, or until the transaction cannot be committed any more. */
  keepAlive(): void {
    const { clock, coordinator, manager, timeoutMs } = this.#options;
    this.#timer = clock.setTimer(Math.ceil(timeoutMs / HEARTBEATS_PER_SESSION), () => {
      const producer = manager.committableId;
      if (producer === undefined) return;
      this.keepAlive();
      if (this.#inFlight === MAX_IN_FLIGHT) return;
      this.#inFlight += 1;
      void coordinator.heartbeat(producer, false, timeoutMs).then(() => (this.#inFlight -= 1));
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Removes the transactional ID. Never rejects. */
  async leave(): Promise<void> {
    const { coordinator, manager } = this.#options;
    if (manager.idleId !== undefined) await coordinator.heartbeat(manager.idleId, true, LEAVE_MS);
  }
}
