// Responds to the delivery IDs that a consumer has sent, in `acknowledged` and `lost` messages.
//
// Contract: the ID of a message gets one response, when each of its records is stored or lost. Its outcome
// is `lost` if one of them is. An earlier response would make the client forget records that it still holds.

import { encodeDelivery, type Delivery } from '@tidemark/api';
import { invariant } from '@tidemark/core';
import { errorDetail } from '@tidemark/messages';
import type { RecordOutbox } from './record-outbox.ts';

export type Outcome = 'acknowledged' | 'lost';

/** The IDs in one response take at most this much, which fits into the smallest `max_message_bytes`. */
const MAX_LIST_BYTES = 48 * 1024;
const ID_OVERHEAD_BYTES = 4;
const LOST = errorDetail(
  'INVALID_RECORD_STATE',
  'this consumer no longer holds these records, because their partition was reassigned, moved or truncated; they may be delivered again',
);

/** An ID whose records are in several places. Each place settles its part. */
export class PendingResponse {
  readonly id: Delivery;
  /** The creator has the first part, and settles it after handing out the others. */
  openParts = 1;
  outcome: Outcome = 'acknowledged';
  /** A withdrawn response is not sent. */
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

export class DeliveryResponses {
  /** The number of ranges in the IDs of all responses with open parts. */
  pendingRangeCount = 0;
  readonly #outbox: Pick<RecordOutbox, 'send'>;
  readonly #unsent: Record<Outcome, Delivery[]> = { acknowledged: [], lost: [] };

  constructor(outbox: Pick<RecordOutbox, 'send'>) {
    this.#outbox = outbox;
  }

  open(id: Delivery): PendingResponse {
    const response = new PendingResponse(id);
    this.pendingRangeCount += response.rangeCount;
    return response;
  }

  /** Settles a part of an ID that is answered later, if the client acknowledges it, or was repeated. */
  withdraw(response: PendingResponse): void {
    response.isWithdrawn = true;
    this.add('acknowledged', response);
  }

  /** Responds to an ID, or settles a part of one. The response is sent by `flush`. */
  add(outcome: Outcome, id: Delivery | PendingResponse): void {
    if (!(id instanceof PendingResponse)) this.#unsent[outcome].push(id);
    else {
      invariant(id.openParts > 0, 'a delivery ID gets one response');
      if (outcome === 'lost') id.outcome = outcome;
      if (--id.openParts !== 0) return;
      this.pendingRangeCount -= id.rangeCount;
      if (!id.isWithdrawn) this.#unsent[id.outcome].push(id.id);
    }
  }

  flush(): void {
    for (const outcome of ['acknowledged', 'lost'] as const) {
      let [deliveryIds, bytes] = [[] as Uint8Array[], 0];
      for (const id of this.#unsent[outcome].splice(0).map(encodeDelivery)) {
        if (bytes > 0 && bytes + id.length > MAX_LIST_BYTES) {
          this.#send(outcome, deliveryIds, bytes);
          [deliveryIds, bytes] = [[], 0];
        }
        deliveryIds.push(id);
        bytes += id.length + ID_OVERHEAD_BYTES;
      }
      if (bytes > 0) this.#send(outcome, deliveryIds, bytes);
    }
  }

  #send(outcome: Outcome, deliveryIds: Uint8Array[], bytes: number): void {
    const message =
      outcome === 'lost' ? { lost: { deliveryIds, error: LOST } } : { acknowledged: { deliveryIds } };
    this.#outbox.send(message, bytes);
  }
}
