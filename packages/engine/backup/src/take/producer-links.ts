// Finds the partitions and groups that each producer's transactions have touched since the previous backup.
// This "link" forces them to be backed up at the same moment. All transactions of a producer are treated as
// one, which preserves their order.
//
// If the transaction log is unavailable, links are guessed generously. An unnecessary link only makes some
// data in the backup older, whereas a missing link would split a transaction.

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
  /** Map from partition key (see `partitionPart`) to the partition's offsets in the previous backup. */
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
  readonly #links = new LinkTable(false);
  readonly #guesses = new LinkTable(true);
  /**
   * The producers for which every commit since the previous backup was read from `__transaction_state`, so
   * nothing needs to be guessed.
   */
  readonly #known = new Set<number>();
  /** The producers whose transaction coordinator is known to be online. */
  readonly #coordinated = new Set<number>();
  readonly #offlineCoordinators: readonly string[];
  /** The offline partitions to which a transaction may have written, if its history cannot be read. */
  readonly #offlineTargets: readonly string[];
  /** The producers for which an earlier backup had to guess which partitions their transactions touched. */
  readonly #guessedBefore = new Set<number>();
  /**
   * True if compaction has removed records that were written to `__transaction_state` since the previous
   * backup, so the history of transactions is incomplete.
   */
  #isCompacted = false;

  constructor(reader: StateReader, cut: ClusterCut, previous: PreviousTransactions) {
    this.#reader = reader;
    this.#cut = cut;
    this.#previous = previous;
    this.#offlineCoordinators = this.#inTopic(cut.offline, TRANSACTIONS_TOPIC).map(partitionPart);
    this.#offlineTargets = [
      ...this.#inTopic(cut.offline, OFFSETS_TOPIC),
      ...cut.offline.filter(({ topicId }) => !isInternalTopic(cut.image.topicById(topicId)!.name)),
    ].map(partitionPart);
  }

  /**
   * Returns the known and the guessed dependencies of all producers whose transactions the previous backup
   * lacks. Rejects with TidemarkError.
   */
  async find(): Promise<readonly ProducerLink[]> {
    const { partitions, transactions } = this.#cut;
    for (const { producerId, written, needed, isGuessed } of this.#previous.heldProducers) {
      (isGuessed ? this.#guesses : this.#links).add(producerId, written, needed);
      if (isGuessed) this.#guessedBefore.add(producerId);
    }
    for (const { producerId } of transactions) this.#coordinated.add(producerId);
    for (const each of this.#inTopic(partitions, TRANSACTIONS_TOPIC)) await this.#addCommits(each);
    this.#addPrepared();
    for (const each of partitions) this.#addUnknownWriters(each);
    for (const each of this.#inTopic(partitions, OFFSETS_TOPIC)) await this.#addOffsets(each);
    return [...this.#links.list(), ...this.#guesses.list()];
  }

  /**
   * Returns true if the link must be stored in the manifest for the next backup. A guess that is only due to
   * an offline coordinator need not be stored: the next backup either reads the real transactions or makes
   * the same guess again.
   */
  isLasting({ producerId, isGuessed }: ProducerLink): boolean {
    return !isGuessed || this.#isCompacted || this.#guessedBefore.has(producerId);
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
    this.#isCompacted ||= !isComplete;
    for (const producerId of producerIds) {
      this.#coordinated.add(producerId);
      if (isComplete) this.#known.add(producerId);
    }
  }

  /**
   * Links each transaction that is prepared either in the previous backup or now, but not in both. Its
   * coordinator state and its records must come from the same backup.
   */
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

  /**
   * Adds to each producer's link the groups and partitions whose offsets it committed in transactions. The
   * key of such an offset record contains the producer ID, and remains as a tombstone after the transaction
   * ends.
   */
  async #addOffsets(cut: PartitionCut): Promise<void> {
    for await (const records of this.#reader.read(this.#cut, cut, 'keys')) {
      for (const { key, value } of records) {
        const { record } = orThrow(decodeGroupRecord(key, value));
        if (record.type !== 'pendingOffset') continue;
        this.#addIfUnknown(record.producerId, [], value !== null);
        for (const table of [this.#links, this.#guesses])
          if (table.has(record.producerId))
            table.add(record.producerId, [groupPart(record.groupId)], this.#parts(record));
      }
    }
  }

  #addTransaction({ producerId, partitions }: Transaction): void {
    for (const each of listPartitions(partitions)) {
      // For `__consumer_offsets`, the dependency goes only one way: the transaction needs the partition, but
      // must not hold it back, because the partition also stores unrelated groups.
      if (isInternalTopic(each.topic)) this.#links.add(producerId, [], this.#parts(each));
      else this.#links.add(producerId, this.#parts(each), []);
    }
  }

  /**
   * Guesses the dependencies of a producer whose transaction history cannot be read. The producer may have
   * written to any offline partition. If its transaction is open, the outcome may also be known only to an
   * offline coordinator.
   */
  #addIfUnknown(producerId: number, written: readonly string[], isOpen: boolean): void {
    // Extend the guess of an earlier backup. A partition that was offline then can only now report that this
    // producer wrote to it.
    if (this.#guessedBefore.has(producerId)) this.#guesses.add(producerId, written, []);
    const lacksHistory = this.#isCompacted || this.#offlineCoordinators.length > 0;
    if (!lacksHistory || this.#known.has(producerId)) return;
    this.#guesses.add(producerId, written, this.#offlineTargets);
    if (isOpen && !this.#coordinated.has(producerId))
      this.#guesses.add(producerId, [], this.#offlineCoordinators);
  }

  /** Returns a list with the key of this partition, or an empty list if its topic was deleted. */
  #parts({ topic, partition }: { readonly topic: string; readonly partition: number }): readonly string[] {
    const topicId = this.#cut.image.topicByName(topic)?.id;
    return topicId === undefined ? [] : [partitionPart({ topicId, partition })];
  }

  #inTopic<P extends TopicIdPartition>(partitions: readonly P[], topic: string): readonly P[] {
    const id = this.#cut.image.topicByName(topic)?.id;
    return partitions.filter(({ topicId }) => topicId === id);
  }
}

class LinkTable {
  readonly #links = new Map<number, { readonly written: Set<string>; readonly needed: Set<string> }>();
  readonly #isGuessed: boolean;

  constructor(isGuessed: boolean) {
    this.#isGuessed = isGuessed;
  }

  has(producerId: number): boolean {
    return this.#links.has(producerId);
  }

  add(producerId: number, written: readonly string[], needed: readonly string[]): void {
    const link = this.#links.get(producerId) ?? { written: new Set(), needed: new Set() };
    this.#links.set(producerId, link);
    for (const part of written) link.written.add(part);
    for (const part of needed) link.needed.add(part);
  }

  list(): readonly ProducerLink[] {
    return [...this.#links].map(([producerId, { written, needed }]) => ({
      producerId,
      written: [...written],
      needed: [...needed],
      isGuessed: this.#isGuessed,
    }));
  }
}
