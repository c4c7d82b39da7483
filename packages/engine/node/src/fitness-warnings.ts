// Logs the controller's verdicts on unfit brokers, also on the broker itself, whose log an operator reads
// first.

import { obstacleOf, type MetadataImage } from '@tidemark/controller';
import type { BrokerId } from '@tidemark/core';
import type { NodeLogger } from './node-ports.ts';

/** A verdict is repeated at each start of its broker. */
export function logFitness(
  image: MetadataImage,
  previous: MetadataImage,
  broker: BrokerId,
  log: Pick<NodeLogger, 'info' | 'warn'>,
): void {
  const [cause, before] = [image, previous].map((each) => obstacleOf(each, broker, 'unfit')?.text);
  const hasStarted = image.isActive(broker) && !previous.isActive(broker);
  if (cause === undefined) {
    if (before !== undefined && image.broker(broker) !== undefined)
      log.info({ broker }, 'a broker is fit again');
  } else if (cause !== before || hasStarted) {
    log.warn(
      { broker, cause },
      'a broker is unfit: it gets no new replicas, and leads only as the last resort; run `tidemark cluster health`',
    );
  }
}
