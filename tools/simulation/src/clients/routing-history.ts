// Checks that each group gets the records that its bindings match, and no others. A record that is sent while
// a binding changes may go either way.

import type { CheckerName } from '../cluster/checkers/violations.ts';

/** When a call began and ended, as numbers of events. Infinity while its outcome is unknown. */
export interface CallSpan {
  readonly began: number;
  ended: number;
}

export interface BindingPeriod {
  readonly group: string;
  /** The routing keys that the binding matches. */
  readonly keys: readonly string[];
  readonly added: CallSpan;
  removed?: CallSpan;
}

interface RoutedRecord {
  readonly key: string;
  readonly sent: CallSpan;
  isRejected: boolean;
  readonly receivers: Set<string>;
}

/** The receiver of the records that no binding matches. */
export const UNROUTABLE = 'unroutable';

export class RoutingHistory {
  readonly periods: BindingPeriod[] = [];
  readonly #records: RoutedRecord[] = [];
  readonly #report: (checker: CheckerName, text: string) => void;
  readonly #keepsUnroutable: boolean;
  #events = 0;

  /** Unless the topic `keepsUnroutable` records, each acknowledged one must have a receiver. */
  constructor(report: (checker: CheckerName, text: string) => void, keepsUnroutable: boolean) {
    this.#report = report;
    this.#keepsUnroutable = keepsUnroutable;
  }

  begin(): CallSpan {
    return { began: ++this.#events, ended: Infinity };
  }

  end(span: CallSpan): void {
    span.ended = ++this.#events;
  }

  /** Returns the ID of the record. */
  sending(key: string): number {
    return this.#records.push({ key, sent: this.begin(), isRejected: false, receivers: new Set() }) - 1;
  }

  sent(id: number, outcome: 'acknowledged' | 'rejected'): void {
    const record = this.#records[id]!;
    record.isRejected = outcome === 'rejected';
    this.end(record.sent);
  }

  received(id: number, receiver: string): void {
    this.#records[id]!.receivers.add(receiver);
  }

  get missing(): string | undefined {
    for (const [id, record] of this.#records.entries()) {
      const { key, sent, isRejected, receivers } = record;
      if (sent.ended === Infinity || isRejected) continue;
      const period = this.#certain(record).find(({ group }) => !receivers.has(group));
      if (period !== undefined) return `routed record ${id} (${key}) in group ${period.group}`;
      if (receivers.size === 0 && !this.#keepsUnroutable)
        return `any receiver of routed record ${id} (${key})`;
    }
    return undefined;
  }

  check(): void {
    for (const [id, record] of this.#records.entries()) {
      const { key, isRejected, receivers } = record;
      const report = (text: string): void =>
        this.#report('record-misrouted', `record ${id} (${key}) ${text}`);
      const isUnroutable = isRejected || receivers.has(UNROUTABLE);
      if (isUnroutable && this.#certain(record).length > 0)
        report('was unroutable although a binding matches it');
      if (isUnroutable && receivers.size > (isRejected ? 0 : 1))
        report(`was unroutable, and has reached ${[...receivers].join(', ')}`);
      for (const receiver of receivers) {
        if (receiver !== UNROUTABLE && !this.#possible(record).some(({ group }) => group === receiver))
          report(`has reached group ${receiver} without a matching binding`);
      }
    }
  }

  /** The matching bindings that were in force during the whole call. */
  #certain(record: RoutedRecord): readonly BindingPeriod[] {
    const { sent } = record;
    return this.#possible(record).filter(
      ({ added, removed }) => added.ended < sent.began && sent.ended < (removed?.began ?? Infinity),
    );
  }

  #possible({ key, sent }: RoutedRecord): readonly BindingPeriod[] {
    return this.periods.filter(
      ({ keys, added, removed }) =>
        keys.includes(key) && added.began < sent.ended && sent.began < (removed?.ended ?? Infinity),
    );
  }
}
