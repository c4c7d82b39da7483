// Finds the parts that transactions have tied together since the previous backup. All transactions of a producer count as one, which keeps their order.
// Contract: in case of doubt there is a link. One too many makes a part of the backup older, but one too few splits a transaction.

import { isInternalTopic, OFFSETS_TOPIC, TRANSACTIONS_TOPIC, type TopicIdPartition } from '@tidemark/core';
import { decodeGroupRecord } from '@tidemark/group';
import { orThrow } from '@tidemark/tiering';
import { decodeTransactionRecord, listPartitions, type Transaction } from '@tidemark/transaction';
import {
  groupPart,
  partitionPart,
  type PartitionCut,
  type ProducerLink,
  type StateRecord,
} from '../backup-format.ts';
import type { ClusterCut } from './cluster-cut.ts';
import type { StateReader } from './state-reader.ts';

/** What the previous backup knows about transactions. */
export interface PreviousTransactions {
  /** By `partitionPart`. */
  readonly cuts: ReadonlyMap<string, PartitionCut>;
  readonly heldProducers: readonly ProducerLink[];
  readonly prepared: readonly StateRecord[];
}

const decode = ({ key, value }: StateRecord): Transaction | undefined =>
  orThrow(decodeTransactionRecord(key, value)).record.value;

export class ProducerLinks {
  readonly #reader: StateReader;
  readonly #cut: ClusterCut;
  readonly #previous: PreviousTransactions;
  readonly #links = new Map<number, { readonly written: Set<string>; readonly needed: Set<string> }>();
  /** The producers whose commits since the previous backup are all known. */
  readonly #known = new Set<number>();
  /** The producers that were found in a partition of `__transaction_state` that has a leader. */
  readonly #coordinated = new Set<number>();
  readonly #offlineCoordinators: readonly string[];
  /** The offline partitions to which an unknown transaction may have written. */
  readonly #offlineTargets: readonly string[];
  /** A partition of `__transaction_state` is offline, or compaction has removed records since the previous backup. */
  #lacksHistory: boolean;

  constructor(reader: StateReader, cut: ClusterCut, previous: PreviousTransactions) {
    this.#reader = reader;
    this.#cut = cut;
    this.#previous = previous;
    this.#offlineCoordinators = this.#inTopic(cut.offline, TRANSACTIONS_TOPIC).map(partitionPart);
    this.#offlineTargets = [
      ...this.#inTopic(cut.offline, OFFSETS_TOPIC),
      ...cut.offline.filter(({ topicId }) => !isInternalTopic(cut.image.topicById(topicId)!.name)),
    ].map(partitionPart);
    this.#lacksHistory = this.#offlineCoordinators.length > 0;
  }

  /** Rejects with TidemarkError. */
  async find(): Promise<readonly ProducerLink[]> {
    const { partitions, transactions } = this.#cut;
    for (const { producerId, written, needed } of this.#previous.heldProducers)
      this.#link(producerId, written, needed);
    for (const { producerId } of transactions) this.#coordinated.add(producerId);
    for (const each of this.#inTopic(partitions, TRANSACTIONS_TOPIC)) await this.#addCommits(each);
    this.#addPrepared();
    for (const each of partitions) this.#addUnknownWriters(each);
    if (this.#lacksHistory || this.#links.size > 0)
      for (const each of this.#inTopic(partitions, OFFSETS_TOPIC)) await this.#addOffsets(each);
    return [...this.#links].map(([producerId, { written, needed }]) => ({
      producerId,
      written: [...written],
      needed: [...needed],
    }));
  }

  async #addCommits(cut: PartitionCut): Promise<void> {
    const from = this.#previous.cuts.get(partitionPart(cut))?.highWatermark ?? 0;
    const producerIds = new Set<number>();
    let count = 0;
    for await (const records of this.#reader.read(this.#cut, cut, 'history', from)) {
      count += records.length;
      for (const transaction of records.flatMap((each) => decode(each) ?? [])) {
        producerIds.add(transaction.producerId);
        if (transaction.state === 'PrepareCommit') this.#addTransaction(transaction);
      }
    }
    const isComplete = count === cut.highWatermark - from;
    this.#lacksHistory ||= !isComplete;
    for (const producerId of producerIds) {
      this.#coordinated.add(producerId);
      if (isComplete) this.#known.add(producerId);
    }
  }

  /** A transaction that is prepared in only one of the two backups needs its state and its records from the same one. */
  #addPrepared(): void {
    const byEpoch = (records: readonly StateRecord[]) =>
      new Map(
        records
          .map((each) => decode(each)!)
          .map((each) => [`${each.producerId}:${each.producerEpoch}`, each]),
      );
    const before = byEpoch(this.#previous.prepared);
    const now = byEpoch(this.#cut.transactions.flatMap(({ prepared }) => prepared ?? []));
    for (const [epoch, transaction] of [...before, ...now]) {
      if (before.has(epoch) && now.has(epoch)) continue;
      this.#addTransaction(transaction);
      this.#addIfUnknown(transaction.producerId, [], true);
    }
  }

  #addUnknownWriters(cut: ClusterCut['partitions'][number]): void {
    const part = partitionPart(cut);
    for (const { producerId } of cut.open) this.#addIfUnknown(producerId, [part], true);
    if (cut.highWatermark === this.#previous.cuts.get(part)?.highWatermark) return;
    for (const producerId of cut.transactionalProducerIds) this.#addIfUnknown(producerId, [part], false);
  }

  /** The key of an offset in a transaction names its producer, and stays as a tombstone after the transaction. */
  async #addOffsets(cut: PartitionCut): Promise<void> {
    for await (const records of this.#reader.read(this.#cut, cut, 'keys')) {
      for (const { key, value } of records) {
        const { record } = orThrow(decodeGroupRecord(key, value));
        if (record.type !== 'pendingOffset') continue;
        this.#addIfUnknown(record.producerId, [], value !== null);
        if (this.#links.has(record.producerId))
          this.#link(record.producerId, [groupPart(record.groupId)], this.#parts(record));
      }
    }
  }

  #addTransaction({ producerId, partitions }: Transaction): void {
    for (const each of listPartitions(partitions)) {
      // A partition of `__consumer_offsets` also has groups that the transaction has not changed.
      if (isInternalTopic(each.topic)) this.#link(producerId, [], this.#parts(each));
      else this.#link(producerId, this.#parts(each), []);
    }
  }

  /** An unknown producer may have written to any offline partition, and only its coordinator knows the outcome of its open transaction. */
  #addIfUnknown(producerId: number, written: readonly string[], isOpen: boolean): void {
    if (!this.#lacksHistory || this.#known.has(producerId)) return;
    // Both directions are needed, because a partition that is back must not advance without the others.
    this.#link(producerId, [...written, ...this.#offlineTargets], []);
    if (isOpen && !this.#coordinated.has(producerId)) this.#link(producerId, [], this.#offlineCoordinators);
  }

  #link(producerId: number, written: readonly string[], needed: readonly string[]): void {
    const link = this.#links.get(producerId) ?? { written: new Set(), needed: new Set() };
    this.#links.set(producerId, link);
    for (const part of written) link.written.add(part);
    for (const part of needed) link.needed.add(part);
  }

  /** Empty if the topic was deleted. */
  #parts({ topic, partition }: { readonly topic: string; readonly partition: number }): readonly string[] {
    const topicId = this.#cut.image.topicByName(topic)?.id;
    return topicId === undefined ? [] : [partitionPart({ topicId, partition })];
  }

  #inTopic<P extends TopicIdPartition>(partitions: readonly P[], topic: string): readonly P[] {
    const id = this.#cut.image.topicByName(topic)?.id;
    return partitions.filter(({ topicId }) => topicId === id);
  }
}
