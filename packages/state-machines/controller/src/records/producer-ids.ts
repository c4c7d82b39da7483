import type { ProducerId } from '@tidemark/core';
import { int64 } from '../field-codecs.ts';
import type { ImageDraft } from '../image/image-draft.ts';
import { defineRecord } from './record.ts';

/** All ids below `nextProducerId` were assigned to brokers. */
export const producerIds = defineRecord({
  type: 'producerIds',
  code: 9,
  key: {},
  fields: { nextProducerId: int64<ProducerId>() },
  apply: (draft: ImageDraft, { nextProducerId }) => {
    draft.check(nextProducerId >= draft.parts.nextProducerId, 'producer IDs allocated twice', {
      nextProducerId,
    });
    draft.parts.nextProducerId = nextProducerId;
  },
  stored: ({ nextProducerId }, before) => {
    if (nextProducerId === before.nextProducerId) return [];
    return [[{}, nextProducerId === 0 ? undefined : { nextProducerId }]];
  },
});
