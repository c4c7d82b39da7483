// Record IDs, with which a producer can repeat a write without storing it twice.

import { RecordIds } from '@tidemark/delivery';
import type { Feature, FeatureContext } from './feature.ts';

export interface RecordIdServices {
  readonly recordIds: RecordIds;
}

export function openRecordIds(context: FeatureContext): Feature<RecordIdServices> {
  const { clock, codecs, config, prng, replicas } = context;
  const recordIds = new RecordIds({
    clock,
    codecs,
    maxBytes: config.get('record.ids.max.bytes'),
    newSeed: () => prng.uint32(),
    onFatal: context.fatalIn('loading record IDs'),
  });
  replicas.followLeaderships(recordIds);
  return { services: { recordIds }, close: () => recordIds.close() };
}
