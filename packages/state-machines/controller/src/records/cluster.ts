// Records about the cluster as a whole.

import { text } from '@tidemark/codec';
import { int32, int64 } from '../field-codecs.ts';
import type { ImageDraft } from '../image/image-draft.ts';
import { changedValues, defineRecord } from './record.ts';

/** Only in stored images and snapshots, where it is the first record. */
export const snapshotHeader = defineRecord({
  type: 'snapshotHeader',
  code: 1,
  key: {},
  fields: {
    /** Offset of the last record that the image includes. */
    lastOffset: int64(),
    /** The number of partitions in the image, with which the loader detects missing partitions. */
    partitionCount: int32(),
  },
  apply: (draft: ImageDraft, { lastOffset }) => {
    draft.check(draft.parts.offset < 0, 'a snapshot header after other records');
    draft.parts.offset = lastOffset;
  },
  stored: ({ offset, partitionCount }, before) => {
    if (offset === before.offset && partitionCount === before.partitionCount) return [];
    return [[{}, offset < 0 ? undefined : { lastOffset: offset, partitionCount }]];
  },
});

export const cluster = defineRecord({
  type: 'cluster',
  code: 2,
  key: {},
  fields: { clusterId: text },
  apply: (draft: ImageDraft, { clusterId }) => {
    draft.parts.clusterId = clusterId;
  },
  stored: ({ clusterId }, before) => {
    if (clusterId === before.clusterId) return [];
    return [[{}, clusterId === '' ? undefined : { clusterId }]];
  },
});

/** From this record on, records and rules up to `level` of the feature may be used. */
export const featureLevel = defineRecord({
  type: 'featureLevel',
  code: 3,
  key: { feature: text },
  fields: { level: int32() },
  apply: ({ parts }, { feature, level }) => {
    parts.features = new Map(parts.features).set(feature, level);
  },
  stored: (now, before) =>
    changedValues(now.features, before.features).map(([feature, level]) => [
      { feature },
      level === undefined ? undefined : { level },
    ]),
});
