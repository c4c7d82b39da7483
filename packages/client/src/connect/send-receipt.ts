// What `Topic.send` resolves with.
import { TidemarkError } from '@tidemark/core';
import type { Receipt } from '../producer/receipt.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

/**
 * Where a record is stored. In a transaction, both fields can be read after the commit, and throw
 * INVALID_TXN_STATE before it.
 */
export interface SendReceipt {
  readonly partition: number;
  /**
   * Undefined with `acks: 0`, and if the broker does not know it for a duplicate. A delayed record gets
   * another offset when it is delivered.
   */
  readonly offset: number | undefined;
}

const position = ({ partition, offset }: Receipt): SendReceipt => ({
  partition,
  offset: offset < 0 ? undefined : offset,
});

/** In a transaction there is no `receipt` yet, so the result has getters that read it from `write`. */
export function sendReceipt(receipt: Receipt | undefined, write: () => BufferedWrite): SendReceipt {
  if (receipt !== undefined) return position(receipt);
  const committed = (): SendReceipt => {
    const stored = write().receipt;
    if (stored !== undefined) return position(stored);
    const text = 'the record has no position until its transaction is committed; read the receipt afterwards';
    throw new TidemarkError('INVALID_TXN_STATE', text);
  };
  // The getters are not enumerable, so that logging the receipt does not throw.
  return Object.defineProperties(
    {},
    { partition: { get: () => committed().partition }, offset: { get: () => committed().offset } },
  ) as SendReceipt;
}
