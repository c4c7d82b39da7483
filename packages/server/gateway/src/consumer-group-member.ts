// A member of a consumer group for a client. Before the group moves a partition to another member, it waits for the acknowledgements of the
// records that the client has.

import { PeriodicTask, withTimeout } from '@tidemark/async';
import { Consumer, CommitFailed, type ConsumerRecord, type TopicPartition } from '@tidemark/client';
import { DeadlineTimer, partitionName, TidemarkError } from '@tidemark/core';
import type { ConsumeAcknowledgeOutput } from '@tidemark/messages';
import { DeliveredRecords, type FinishedRecords } from './delivered-records.ts';
import {
  deliverRecords,
  LEAVE_TIMEOUT_MS,
  recordsNotHeldError,
  type GroupMember,
  type MemberOptions,
} from './group-member.ts';

type Record = ConsumerRecord<Uint8Array, Uint8Array>;

/** The consumer has a longer timeout than the client, so that the client gets a precise error. */
const LATER_MS = 10_000;
/** The interval at which the position is committed while no record matches the group's bindings. */
const FILTERED_COMMIT_MS = 1_000;

export class ConsumerGroupMember implements GroupMember {
  readonly #options: MemberOptions;
  readonly #consumer: Consumer;
  readonly #delivered = new DeliveredRecords();
  readonly #leaving = new AbortController();
  readonly #timer: DeadlineTimer;
  readonly #filteredCommits: PeriodicTask;
  readonly #delivering: Promise<void>;
  #committing: Promise<void> | undefined;
  #lastId = 0;

  constructor(options: MemberOptions) {
    const { join, connection, caller, fetchBytes, outbox } = options;
    const { groupId, member, topics, skipsExisting, processingMs } = join;
    this.#options = options;
    this.#timer = new DeadlineTimer(connection.clock, () => this.#checkTime());
    this.#consumer = new Consumer({
      ...connection,
      groupId,
      config: {
        'client.id': caller.clientId,
        'group.instance.id': member,
        'auto.offset.reset': skipsExisting ? 'latest' : 'earliest',
        'enable.auto.commit': false,
        'isolation.level': 'read_committed',
        'fetch.max.bytes': fetchBytes,
        'max.partition.fetch.bytes': fetchBytes,
        'max.poll.interval.ms': processingMs + LATER_MS,
      },
      onError: (error) => outbox.error(TidemarkError.wrap(error)),
    });
    this.#consumer.subscribe(topics, {
      onRevoked: (partitions) => this.#revoked(partitions),
      onLost: (partitions) => this.#removed(partitions),
    });
    this.#filteredCommits = new PeriodicTask(
      connection.clock,
      FILTERED_COMMIT_MS,
      () => this.#commitFiltered(),
      options.onFatal,
    );
    const { signal } = this.#leaving;
    const records = this.#consumer.records({ signal });
    const read = async (): Promise<Record | undefined> =>
      ((await records.next()) as IteratorResult<Record, undefined>).value;
    this.#delivering = deliverRecords(options, signal, read, (record) => this.#deliver(record));
  }

  acknowledge({ ids, outcome }: ConsumeAcknowledgeOutput): void {
    if (outcome !== 'OUTCOME_UNSPECIFIED' && outcome !== 'OUTCOME_ACCEPT') {
      const text = `${outcome} needs a share group: set join.shared`;
      throw new TidemarkError('INVALID_REQUEST', text);
    }
    const unknown = ids.filter((id) => !this.#delivered.acknowledge(id));
    if (unknown.length > 0) this.#options.outbox.error(recordsNotHeldError(unknown), unknown);
    this.#committing ??= this.#commit();
  }

  async leave(): Promise<void> {
    const { credit } = this.#options;
    this.#leaving.abort();
    this.#timer.cancel();
    void this.#filteredCommits.close();
    credit.close();
    await this.#delivering;
    await this.#committed();
    await this.#consumer.close({ timeoutMs: LEAVE_TIMEOUT_MS, leaveGroup: true });
  }

  #deliver(record: Record): void {
    const { connection, join, credit, outbox } = this.#options;
    const { topic, partition, offset, leaderEpoch } = record;
    const id = ++this.#lastId;
    const receivedMs = connection.clock.monotonicMs();
    this.#delivered.add({ id, at: { topic, partition, offset, leaderEpoch }, receivedMs });
    this.#timer.setAt(receivedMs + join.processingMs);
    credit.use(record);
    outbox.record({ id, record, deliveryCount: 0, onSent: (sent) => credit.freed(sent) });
  }

  /** Commits the positions after all finished records, until there are no more. */
  async #commit(): Promise<void> {
    // Collects the acknowledgements that arrive together.
    await Promise.resolve();
    for (;;) {
      const finished = this.#delivered.takeFinished();
      if (finished.length === 0) break;
      await this.#commitAll(finished);
    }
    this.#committing = undefined;
  }

  async #commitAll(finished: readonly FinishedRecords[]): Promise<void> {
    const { outbox, credit, onFatal } = this.#options;
    let failed: readonly FinishedRecords[] = [];
    // The next records need not wait for the commit. Meanwhile, at most as many can be finished as the client may have.
    credit.finished(idsOf(finished).length);
    try {
      await this.#consumer.commit(finished.map(({ position }) => position));
    } catch (thrown) {
      if (!(thrown instanceof TidemarkError)) {
        onFatal(thrown);
        return;
      }
      const names = thrown instanceof CommitFailed ? new Set(thrown.offsets.map(nameOf)) : undefined;
      failed = finished.filter(({ position }) => names?.has(nameOf(position)) ?? true);
      outbox.error(thrown, idsOf(failed));
    }
    outbox.acknowledged(idsOf(finished.filter((each) => !failed.includes(each))));
  }

  async #commitFiltered(): Promise<void> {
    const offsets = this.#consumer.filteredOffsets();
    try {
      if (offsets.length > 0) await this.#consumer.commit(offsets);
    } catch (thrown) {
      // No acknowledgement depends on this commit, and the next interval repeats it.
      if (!(thrown instanceof TidemarkError)) throw thrown;
    }
  }

  /** Resolves when all finished records are committed, or after a timeout. */
  async #committed(): Promise<void> {
    await withTimeout(
      this.#options.connection.clock,
      LEAVE_TIMEOUT_MS,
      () => this.#committing,
      () => undefined,
    );
  }

  async #revoked(partitions: readonly TopicPartition[]): Promise<void> {
    const { signal } = this.#leaving;
    const leaving = new Promise<void>((resolve) => {
      if (signal.aborted) resolve();
      else signal.addEventListener('abort', () => resolve(), { once: true });
    });
    await Promise.race([this.#delivered.whenAcknowledged(partitions), leaving]);
    await this.#committing;
    this.#removed(partitions);
  }

  #removed(partitions: readonly TopicPartition[]): void {
    this.#options.credit.finished(this.#delivered.remove(partitions));
  }

  #checkTime(): void {
    const { connection, join, onEnd } = this.#options;
    const { oldest } = this.#delivered;
    if (oldest === undefined) return;
    const dueMs = oldest.receivedMs + join.processingMs;
    if (dueMs > connection.clock.monotonicMs()) {
      this.#timer.setAt(dueMs);
      return;
    }
    const text = `record ${oldest.id} (${nameOf(oldest.at)}@${oldest.at.offset}) was not acknowledged within ${join.processingMs} ms, so the client has left the group; join again, and set join.processing_timeout_ms if records take longer`;
    onEnd(new TidemarkError('REQUEST_TIMED_OUT', text));
  }
}

const idsOf = (finished: readonly FinishedRecords[]): readonly number[] => finished.flatMap(({ ids }) => ids);

const nameOf = ({ topic, partition }: TopicPartition): string => partitionName(topic, partition);
