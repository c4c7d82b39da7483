// Keeps the committed offsets of a group in line with a consumer's ledgers.
//
// Contract: one request is in flight at a time, and the acknowledgements that arrive meanwhile share the next one.
// A client that waits for each confirmation is never delayed.

import type { DeliveryLedger } from './delivery-ledger.ts';
import type { GroupOffsets } from './group-offsets.ts';
import type { OpenDeliveries } from './open-deliveries.ts';
import type { LogPosition, PartitionPosition, ReadingClient } from './reading-client.ts';
import type { RecordOutbox } from './record-outbox.ts';

export interface CommitterOptions {
  readonly client: ReadingClient;
  readonly outbox: RecordOutbox;
  readonly offsets: GroupOffsets;
  readonly deliveries: OpenDeliveries;
  readonly onStored: () => void;
}

function locate({ position }: DeliveryLedger, to: LogPosition): PartitionPosition {
  return { topic: position.topic, topicId: position.topicId, partition: position.partition, ...to };
}

export class OffsetCommitter {
  readonly #options: CommitterOptions;
  #last: Promise<void> = Promise.resolve();
  /** The commit that has not begun yet. */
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

  /** Does nothing during a request or a pause. Both end with `onStored`, after which the caller must try again. */
  commitUnlessBusy(): void {
    if (!this.#isPausing && this.#pendingCount === 0) void this.commit();
  }

  /** Resolves when all that can be committed now is stored, or when the stream has failed. */
  commit(): Promise<void> {
    this.#next ??= this.#enqueue(
      () => this.#commitDue(),
      () => (this.#next = undefined),
    );
    return this.#next;
  }

  /** Learns of transactions that have acknowledged records, in case their notice was lost. */
  refresh(): Promise<void> {
    return this.#enqueue(async () => {
      const { offsets, deliveries } = this.#options;
      const ledgers = new Set(deliveries.ledgers.filter(({ size }) => size > 0));
      const stored = await offsets.stored([...ledgers].map(({ position }) => position));
      deliveries.onStored(stored.filter((position) => ledgers.has(deliveries.ledger(position)!)));
    });
  }

  #enqueue(attempt: () => Promise<void>, onBegin?: () => void): Promise<void> {
    const { client, outbox, onStored } = this.#options;
    const run = async (): Promise<void> => {
      onBegin?.();
      await client.persist(attempt, (error) => outbox.warn(error));
      this.#pendingCount -= 1;
      // The client has acknowledged more without waiting for a confirmation.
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
    const { offsets, deliveries } = this.#options;
    for (const ledger of deliveries.ledgers)
      if (ledger.truncatedTo !== undefined) await this.#rewind(ledger, ledger.truncatedTo);
    const ledgers = new Set(deliveries.ledgers);
    const positions = [...ledgers].flatMap((ledger) => {
      const due = ledger.due();
      return due === undefined ? [] : [locate(ledger, due)];
    });
    // A transaction of the client may have committed a higher offset through another broker.
    await offsets.commit(positions, { forwardOnly: true });
    // A partition that was lost and assigned again meanwhile has a new ledger.
    deliveries.onStored(positions.filter((position) => ledgers.has(deliveries.ledger(position)!)));
  }

  /** New records will get the truncated offsets, so the group must go back before they are delivered. */
  async #rewind(ledger: DeliveryLedger, to: LogPosition): Promise<void> {
    const { offsets, deliveries } = this.#options;
    // A commit whose response was lost may have gone further than the ledger knows.
    const [stored] = await offsets.stored([ledger.position]);
    if (deliveries.ledger(ledger.position) !== ledger) return;
    if (stored !== undefined && stored.offset > to.offset) await offsets.commit([locate(ledger, to)], {});
    ledger.committedOffset = Math.min(ledger.committedOffset, to.offset);
    if (ledger.truncatedTo === to) ledger.truncatedTo = undefined;
  }
}
