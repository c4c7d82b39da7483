// A producer that the partition does not know needs memory for its state.

import type { AppendCheck } from '../pending-append.ts';

export const producerLimitCheck: AppendCheck = ({ partition, sent }) => {
  const { producers } = partition.log;
  const isNew = sent.batches.some(
    ({ producerId }) => producerId >= 0 && producers.get(producerId) === undefined,
  );
  return isNew ? producers.checkNewProducer() : undefined;
};
