// Answers the delivery IDs that a consumer has sent, in `acknowledged` and `lost` messages.
//
// Contract: the ID of a message gets one answer, when each of its records is stored or lost. The answer is
// `lost` if one of them is. An earlier answer would make the client forget records that it still holds.

import { encodeDelivery, type Delivery } from '@tidemark/api';
import { errorDetail } from '@tidemark/messages';
import type { RecordOutbox } from './record-outbox.ts';

export type Answer = 'acknowledged' | 'lost';

/** The IDs in one response take at most this much, which fits into the smallest `max_message_bytes`. */
const MAX_LIST_BYTES = 48 * 1024;
const ID_OVERHEAD_BYTES = 4;
const LOST = errorDetail(
  'INVALID_RECORD_STATE',
  'this consumer no longer holds these records, because their partition was reassigned, moved or truncated; they may be delivered again',
);

/** An ID whose records are in several places. Each place settles its part. */
export class PendingAnswer {
  readonly id: Delivery;
  /** The creator has the first part, and settles it after handing out the others. */
  openParts = 1;
  answer: Answer = 'acknowledged';
  /** A withdrawn answer is not sent. */
  isWithdrawn = false;
  #key: string | undefined;

  constructor(id: Delivery) {
    this.id = id;
  }

  get rangeCount(): number {
    return 'ranges' in this.id ? this.id.ranges.length : 1;
  }

  /** This is equal for equal IDs. */
  get key(): string {
    return (this.#key ??= Buffer.from(encodeDelivery(this.id)).toString('latin1'));
  }

  addPart(): this {
    this.openParts += 1;
    return this;
  }
}

export class DeliveryAnswers {
  /** The number of ranges in the IDs of all answers with open parts. */
  pendingRangeCount = 0;
  readonly #outbox: Pick<RecordOutbox, 'send'>;
  readonly #unsent: Record<Answer, Delivery[]> = { acknowledged: [], lost: [] };

  constructor(outbox: Pick<RecordOutbox, 'send'>) {
    this.#outbox = outbox;
  }

  open(id: Delivery): PendingAnswer {
    const answer = new PendingAnswer(id);
    this.pendingRangeCount += answer.rangeCount;
    return answer;
  }

  /** Settles a part of an ID that is answered later, if the client acknowledges it, or was repeated. */
  withdraw(answer: PendingAnswer): void {
    answer.isWithdrawn = true;
    this.add('acknowledged', answer);
  }

  /** Answers an ID, or settles a part of one. The answer is sent by `flush`. */
  add(answer: Answer, id: Delivery | PendingAnswer): void {
    if (!(id instanceof PendingAnswer)) this.#unsent[answer].push(id);
    else {
      if (answer === 'lost') id.answer = answer;
      if (--id.openParts !== 0) return;
      this.pendingRangeCount -= id.rangeCount;
      if (!id.isWithdrawn) this.#unsent[id.answer].push(id.id);
    }
  }

  flush(): void {
    for (const answer of ['acknowledged', 'lost'] as const) {
      let [deliveryIds, bytes] = [[] as Uint8Array[], 0];
      for (const id of this.#unsent[answer].splice(0).map(encodeDelivery)) {
        if (bytes > 0 && bytes + id.length > MAX_LIST_BYTES) {
          this.#send(answer, deliveryIds, bytes);
          [deliveryIds, bytes] = [[], 0];
        }
        deliveryIds.push(id);
        bytes += id.length + ID_OVERHEAD_BYTES;
      }
      if (bytes > 0) this.#send(answer, deliveryIds, bytes);
    }
  }

  #send(answer: Answer, deliveryIds: Uint8Array[], bytes: number): void {
    const message =
      answer === 'lost' ? { lost: { deliveryIds, error: LOST } } : { acknowledged: { deliveryIds } };
    this.#outbox.send(message, bytes);
  }
}
