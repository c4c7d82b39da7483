// Commits a group's offsets as a consumer acknowledges records.
//
// One commit is in flight at a time, and the acknowledgements that arrive meanwhile are batched into the next
// commit. Commits of a busy client are spaced out, but a client that waits for each confirmation is never
// delayed.

import type { DeliveryLedger } from './delivery-ledger.ts';
import type { GroupOffsets } from './group-offsets.ts';
import type { OpenDeliveries } from './open-deliveries.ts';
import type { LogPosition, PartitionPosition, ReadingClient } from './reading-client.ts';
import type { RecordOutbox } from './record-outbox.ts';
import type { RetryNotes } from './retry-notes.ts';

export interface CommitterOptions {
  readonly client: ReadingClient;
  readonly outbox: RecordOutbox;
  readonly offsets: GroupOffsets;
  readonly deliveries: OpenDeliveries;
  readonly notes: RetryNotes | undefined;
  readonly onStored: () => void;
}

function locate({ position }: DeliveryLedger, to: LogPosition): PartitionPosition {
  return { topic: position.topic, topicId: position.topicId, partition: position.partition, ...to };
}

export class OffsetCommitter {
  readonly #options: CommitterOptions;
  #last: Promise<void> = Promise.resolve();
  /** The commit that is queued but has not started. Further calls of `commit` share this promise. */
  #next: Promise<void> | undefined;
  #pendingCount = 0;
  /** How many requests with acknowledgements have arrived since the last commit ended. */
  #requestCount = 0;
  #isPausing = false;

  constructor(options: CommitterOptions) {
    this.#options = options;
  }

  onAcknowledged(): void {
    this.#requestCount += 1;
  }

  /**
   * Starts a commit, unless a request is in flight or commits are paused. In both cases `onStored` is called
   * later, and the caller must then try again.
   */
  commitUnlessBusy(): void {
    if (!this.#isPausing && this.#pendingCount === 0) void this.commit();
  }

  /**
   * Commits the acknowledged offsets, even during a pause. Resolves when they are stored or the stream has
   * failed.
   */
  commit(): Promise<void> {
    this.#next ??= this.#enqueue(
      () => this.#commitDue(),
      () => (this.#next = undefined),
    );
    return this.#next;
  }

  /**
   * Reloads the committed offsets from the coordinator. This finds records that a transaction has
   * acknowledged, in case the NotifyConsumer request about that transaction was lost.
   */
  refresh(): Promise<void> {
    return this.#enqueue(async () => {
      const { offsets, deliveries } = this.#options;
      const ledgers = new Set(deliveries.ledgers.filter(({ count }) => count > 0));
      const stored = await offsets.stored([...ledgers].map(({ position }) => position));
      deliveries.onStored(stored.filter((position) => ledgers.has(deliveries.ledger(position)!)));
    });
  }

  #enqueue(attempt: () => Promise<void>, onBegin?: () => void): Promise<void> {
    const { client, outbox, onStored } = this.#options;
    const run = async (): Promise<void> => {
      onBegin?.();
      await client.retryUntilClosed(attempt, (error) => outbox.warn(error));
      this.#pendingCount -= 1;
      // Several acknowledgement requests since the last commit show that the client does not wait for each
      // confirmation, so the next commit can be delayed.
      const isBusy = this.#requestCount > 1;
      this.#requestCount = 0;
      if (isBusy) this.#pause();
      onStored();
    };
    this.#pendingCount += 1;
    this.#last = client.supervise(this.#last.then(run));
    return this.#last;
  }

  #pause(): void {
    const { client, onStored } = this.#options;
    if (this.#isPausing) return;
    this.#isPausing = true;
    client.context.gateway.commits.pause(
      () => this.#requestCount,
      () => {
        this.#isPausing = false;
        onStored();
      },
    );
  }

  async #commitDue(): Promise<void> {
    const { offsets, deliveries, notes } = this.#options;
    for (const ledger of deliveries.ledgers)
      if (ledger.truncatedTo !== undefined) await this.#rewind(ledger, ledger.truncatedTo);
    const positions = new Map<DeliveryLedger, PartitionPosition>();
    for (const ledger of deliveries.ledgers) {
      const due = ledger.due();
      if (due !== undefined) positions.set(ledger, locate(ledger, due));
    }
    const noted = notes?.prepare(positions.keys());
    for (const [ledger, position] of noted?.positions ?? []) positions.set(ledger, position);
    // Use `forwardOnly` so that this commit cannot undo a higher offset that a transaction of the client
    // committed through another broker.
    await offsets.commit([...positions.values()], { forwardOnly: true });
    // Ignore a partition that was lost and assigned again during the commit. It has a new ledger, to which
    // this result does not apply.
    const current = [...positions].filter(([ledger, position]) => deliveries.ledger(position) === ledger);
    deliveries.onStored(current.map(([, position]) => position));
    noted?.onStored();
  }

  /**
   * Moves the group's committed offset back after the log was truncated. New records will reuse the truncated
   * offsets, and the group would skip them if its offset stayed ahead.
   */
  async #rewind(ledger: DeliveryLedger, to: LogPosition): Promise<void> {
    const { offsets, deliveries } = this.#options;
    // Ask the coordinator for the stored offset, because a commit whose response was lost may have advanced
    // it further than the ledger knows.
    const [stored] = await offsets.stored([ledger.position]);
    if (deliveries.ledger(ledger.position) !== ledger) return;
    if (stored !== undefined && stored.offset > to.offset) await offsets.commit([locate(ledger, to)], {});
    ledger.committedOffset = Math.min(ledger.committedOffset, to.offset);
    if (ledger.truncatedTo === to) ledger.truncatedTo = undefined;
  }
}
