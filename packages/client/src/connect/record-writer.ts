// Stores the jobs and records that are not part of a transaction.
//
// Contract: the records of a topic are sent in the order of the calls. A call ends by its deadline, and its
// record is not sent afterwards. A topic or partition that accepts nothing does not delay the others.
import { deferred, type Deferred } from '@tidemark/async';
import { clientConfigs } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { PartitionsChanged } from '../producer/outdated-batches.ts';
import { Producer } from '../producer/producer.ts';
import type { Receipt } from '../producer/receipt.ts';
import { ISOLATING_BUFFER_BYTES } from '../producer/records-awaiting-share.ts';
import type { ClientOptions } from '../settings/client-settings.ts';
import { resolveClientConfig } from '../settings/config-values.ts';
import { CallLanes } from './call-lanes.ts';
import { MAX_RECORD_BYTES } from './provisioner.ts';
import type { SendDeadline } from './send-deadline.ts';
import { writeBytes, type BufferedWrite } from './transaction-buffer.ts';
import type { WriteStallDetector } from './write-stall-detector.ts';

type Acks = NonNullable<BufferedWrite['acks']>;

/** Counts the records of one topic that are in flight. They all use the same `acks`. */
interface PendingSends {
  readonly acks: Acks;
  count: number;
  /** Resolves when `count` reaches 0. It is created only when a write with different `acks` has to wait. */
  completed?: Deferred;
}

export class RecordWriter {
  readonly #options: ClientOptions;
  readonly #stalled: WriteStallDetector;
  readonly #maxTimeoutMs: number;
  /**
   * One lane per topic for writes that wait, either for the topic's setup or for earlier records with
   * different `acks`.
   */
  readonly #lanes = new CallLanes(ISOLATING_BUFFER_BYTES);
  readonly #finishedSetUps = new WeakSet<Promise<unknown>>();
  readonly #producers = new Map<Acks, Producer>();
  readonly #pending = new Map<string, PendingSends>();
  #isClosed = false;

  constructor(options: ClientOptions, stalled: WriteStallDetector, maxTimeoutMs: number) {
    this.#maxTimeoutMs = maxTimeoutMs;
    this.#options = options;
    this.#stalled = stalled;
  }

  /**
   * Sends a record once its topic is set up, and fails if the setup fails. A write that is queued behind one
   * with a later deadline may reject after its own deadline, but is never sent after it.
   */
  write(write: BufferedWrite, deadline: SendDeadline): Promise<Receipt> {
    const setUp = write.setUp();
    const isReady =
      deadline.leftMs > 0 &&
      this.#finishedSetUps.has(setUp) &&
      this.#lanes.isIdle(write.record.topic) &&
      this.#sendsWithOtherAcks(write) === undefined;
    return isReady ? this.#send(write, deadline) : this.#sendAfter(setUp, write, deadline);
  }

  /**
   * Drops the unsent records whose `SendDeadline.signal` is aborted. Call this after aborting such a signal.
   */
  dropCancelled(): void {
    if (!this.#isClosed) for (const producer of this.#producers.values()) producer.dropCancelled();
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#producers.values()].map((producer) => producer.close({ timeoutMs })));
  }

  /**
   * Returns the topic's records in flight if they use different `acks`. Each value of `acks` has its own
   * producer, so the new write must wait, or it could overtake them.
   */
  #sendsWithOtherAcks({ record, acks = 'all' }: BufferedWrite): PendingSends | undefined {
    const pending = this.#pending.get(record.topic);
    return pending?.acks === acks ? undefined : pending;
  }

  async #sendAfter(setUp: Promise<unknown>, write: BufferedWrite, deadline: SendDeadline): Promise<Receipt> {
    const { topic } = write.record;
    // Avoid an unhandled rejection if the setup fails before this write's turn.
    setUp.catch(() => undefined);
    if (!this.#isClosed) this.#producer(write.acks ?? 'all').prepare(topic);
    const { receipt } = await this.#lanes.run(topic, writeBytes(write), async () => {
      if (!this.#finishedSetUps.has(setUp) || deadline.leftMs === 0)
        await deadline.waitForSetUp(topic, setUp);
      this.#finishedSetUps.add(setUp);
      const earlier = this.#sendsWithOtherAcks(write);
      if (earlier !== undefined)
        await deadline.waitForSetUp(topic, (earlier.completed ??= deferred()).promise);
      return { receipt: this.#send(write, deadline) };
    });
    return receipt;
  }

  async #send(write: BufferedWrite, deadline: SendDeadline): Promise<Receipt> {
    const { record, onStored, acks = 'all' } = write;
    if (this.#isClosed) throw new TidemarkError('INVALID_REQUEST', 'the client is closed');
    const producer = this.#producer(acks);
    let pending = this.#pending.get(record.topic);
    if (pending === undefined) this.#pending.set(record.topic, (pending = { acks, count: 0 }));
    pending.count += 1;
    this.#stalled.began(record.topic);
    try {
      const receipt = await producer.sendUntil(record, deadline.atMs, deadline.signal);
      const checking = onStored?.(receipt.topicId);
      // The topic ID has changed. If a plain topic has replaced the queue, no worker will run this job, and
      // `setUp` rejects with that reason.
      if (checking !== undefined && (await deadline.isMetBy(checking))) await write.setUp();
      return receipt;
    } catch (error) {
      if (error instanceof PartitionsChanged && deadline.leftMs > 0) return await this.#send(write, deadline);
      throw error;
    } finally {
      this.#stalled.ended(record.topic);
      pending.count -= 1;
      if (pending.count === 0) {
        this.#pending.delete(record.topic);
        pending.completed?.resolve();
      }
    }
  }

  #producer(acks: Acks): Producer {
    let producer = this.#producers.get(acks);
    if (producer === undefined)
      this.#producers.set(acks, (producer = this.#newProducer(this.#maxTimeoutMs, acks)));
    return producer;
  }

  #newProducer(timeoutMs: number, acks: Acks): Producer {
    const shared = this.#options.config;
    const config = {
      ...shared,
      acks,
      // With acks=1, the producer is not idempotent, so a second request in flight could overtake a retry.
      // With acks=0, nothing is retried.
      ...(acks === 1 && { 'max.in.flight.requests.per.connection': 1 }),
      'buffer.memory': ISOLATING_BUFFER_BYTES,
      'delivery.timeout.ms': timeoutMs,
      'linger.ms': 0,
      'max.block.ms': timeoutMs,
      'max.request.size': MAX_RECORD_BYTES,
      // A request must not take longer than the whole delivery.
      'request.timeout.ms': Math.min(
        timeoutMs,
        resolveClientConfig(clientConfigs, shared).get('request.timeout.ms'),
      ),
    };
    return new Producer({ ...this.#options, config, checksPartitions: true, isolatesTopics: true });
  }
}
