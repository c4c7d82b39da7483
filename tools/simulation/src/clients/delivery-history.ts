// Compares acknowledged records with delivered ones. Every acknowledged record must be delivered at least
// once to every group that subscribes to its topic, unless the topic was deleted. Within one assignment, a
// reader gets the records of a partition in order, but it may go back and repeat some. Topic ids in the
// receipts distinguish topics with the same name.

import { partitionName } from '@tidemark/core';
import { type Receipt } from '@tidemark/client';
import { type ReportViolation } from '../cluster/checkers/violations.ts';

interface Delivery {
  readonly value: string;
  readonly offset: number;
}

export interface ReadingGroup {
  readonly name: string;
  readonly wants: (topic: string) => boolean;
  /**
   * Whether records of this topic id must be delivered although the group starts at the end of existing
   * topics.
   */
  readonly mustRead: (topicId: string) => boolean;
}

export class DeliveryHistory {
  readonly #report: ReportViolation;
  readonly #receipts = new Map<string, Receipt>();
  readonly #delivered = new Map<string, Set<string>>();
  readonly #groups: ReadingGroup[] = [];
  /** Deliveries by reader, partition and assignment. */
  readonly #spans: { readonly where: string; readonly deliveries: Delivery[] }[] = [];
  #deliveries = 0;

  constructor(report: ReportViolation) {
    this.#report = report;
  }

  get acknowledged(): number {
    return this.#receipts.size;
  }

  get deliveries(): number {
    return this.#deliveries;
  }

  addGroup(group: ReadingGroup): void {
    this.#groups.push(group);
    this.#delivered.set(group.name, new Set());
  }

  /** Values must be unique. */
  acknowledge(value: string, receipt: Receipt): void {
    this.#receipts.set(value, receipt);
  }

  /**
   * A reader starts to read a partition, at its committed position or earlier. Returns the function to call
   * for each record.
   */
  span(group: string, where: string): (value: string, offset: number) => void {
    const deliveries: Delivery[] = [];
    this.#spans.push({ where: `${group}: ${where}`, deliveries });
    return (value, offset) => {
      this.#deliveries++;
      this.#delivered.get(group)?.add(value);
      deliveries.push({ value, offset });
    };
  }

  /** The first record that a group has not received yet. `idOf` returns the ids of existing topics. */
  missing(
    idOf: (topic: string) => string | undefined,
    isReadable: (topic: string) => boolean,
  ): string | undefined {
    for (const { name, wants, mustRead } of this.#groups) {
      const delivered = this.#delivered.get(name)!;
      for (const [value, { topic, topicId, partition, offset }] of this.#receipts) {
        if (delivered.has(value) || !wants(topic) || !isReadable(topic)) continue;
        if (idOf(topic) !== topicId || !mustRead(topicId)) continue;
        return `record ${value} at ${partitionName(topic, partition)}@${offset} of ${topicId} for ${name}`;
      }
    }
    return undefined;
  }

  /** Call this once all receipts are known. */
  checkOrder(): void {
    for (const { where, deliveries } of this.#spans) {
      const last = new Map<string, Delivery>();
      const seen = new Set<string>();
      for (const delivery of deliveries) {
        const receipt = this.#receipts.get(delivery.value);
        if (receipt === undefined) continue;
        const before = last.get(receipt.topicId);
        last.set(receipt.topicId, delivery);
        const isRepeat = seen.has(delivery.value);
        seen.add(delivery.value);
        if (before === undefined || before.offset < delivery.offset || isRepeat) continue;
        const what = `${where} got ${delivery.value}@${delivery.offset} after ${before.value}@${before.offset}`;
        this.#report('client-order', what);
        return;
      }
    }
  }
}
