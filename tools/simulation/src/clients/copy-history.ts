// Checks a copy job that writes each record of one topic to two others in a transaction. A copy names the
// offset of its original and the transaction. Every original must be copied exactly once, to both topics or
// to none, and copies of aborted transactions must never be visible to readers with `read_committed`.

import { partitionName } from '@tidemark/core';
import { type Receipt } from '@tidemark/client';
import { COPY_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { type ReportViolation } from '../cluster/checkers/violations.ts';

export const COPY_SOURCE_TOPIC = `${COPY_TOPIC_PREFIX}in`;
export const COPY_TARGET_TOPICS = [`${COPY_TOPIC_PREFIX}a`, `${COPY_TOPIC_PREFIX}b`] as const;

interface Copy {
  readonly where: string;
  readonly transaction: string;
}

export const copiedRecordValue = (partition: number, offset: number, transaction: string): string =>
  `${partition}@${offset} ${transaction}`;

export class CopyHistory {
  readonly #report: ReportViolation;
  /** Acknowledged originals, as `partition@offset`. */
  readonly #originals = new Set<string>();
  /** The visible copies in each topic, by original. */
  readonly #copies = new Map<string, Map<string, Copy>>(
    COPY_TARGET_TOPICS.map((topic) => [topic, new Map()]),
  );
  readonly #visible = new Map<string, string>();
  readonly #aborted = new Set<string>();
  readonly #committed = new Set<string>();

  constructor(report: ReportViolation) {
    this.#report = report;
  }

  get committed(): number {
    return this.#committed.size;
  }

  get aborted(): number {
    return this.#aborted.size;
  }

  get copies(): number {
    return this.#copies.get(COPY_TARGET_TOPICS[0])!.size;
  }

  acknowledge(_value: string, { partition, offset }: Receipt): void {
    if (offset >= 0) this.#originals.add(`${partition}@${offset}`);
  }

  /** The producer was notified that the transaction is committed. */
  commit(transaction: string): void {
    this.#committed.add(transaction);
  }

  /** The producer was notified that the transaction is aborted. */
  abort(transaction: string): void {
    this.#aborted.add(transaction);
    this.#checkAborted(transaction);
  }

  /** A reader with `read_committed` got a copy. */
  read(topic: string, partition: number, offset: number, value: string): void {
    const where = `${partitionName(topic, partition)}@${offset}`;
    const [original = '', transaction = ''] = value.split(' ');
    const copies = this.#copies.get(topic)!;
    const before = copies.get(original);
    if (before !== undefined && before.where !== where) {
      const what = `${original} was copied to ${before.where} by ${before.transaction} and to ${where} by ${transaction}`;
      this.#report('copied-twice', what);
    }
    copies.set(original, { where, transaction });
    this.#visible.set(transaction, where);
    this.#checkAborted(transaction);
  }

  /** An original that is not copied to both topics, or a committed transaction that is not visible. */
  get missing(): string | undefined {
    for (const transaction of this.#committed) {
      if (!this.#visible.has(transaction)) return `the records of ${transaction}, which was committed`;
    }
    for (const [topic, copies] of this.#copies) {
      for (const original of this.#originals) {
        if (!copies.has(original)) return `a copy of ${COPY_SOURCE_TOPIC} ${original} in ${topic}`;
      }
      for (const others of this.#copies.values()) {
        for (const [original, { where, transaction }] of others) {
          if (copies.has(original)) continue;
          return `the other records of ${transaction}: ${original} is at ${where}, but not in ${topic}`;
        }
      }
    }
    return undefined;
  }

  #checkAborted(transaction: string): void {
    const where = this.#visible.get(transaction);
    if (where === undefined || !this.#aborted.has(transaction)) return;
    this.#report('aborted-record-visible', `${where} is visible, but ${transaction} was aborted`);
  }
}
