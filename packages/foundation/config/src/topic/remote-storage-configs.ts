// The topic settings that switch tiered storage on and off (KIP-405, KIP-950).

import { boolean } from '../descriptor.ts';

export const REMOTE_STORAGE_CONFIG = 'remote.storage.enable';

const topic = { scope: 'topic', dynamic: true } as const;

export const remoteStorageSpecs = {
  [REMOTE_STORAGE_CONFIG]: boolean(false, {
    ...topic,
    doc: 'Whether records are uploaded to the object store. `retention.ms` and `retention.bytes` then apply to both tiers together, and `local.retention.ms` and `local.retention.bytes` to the disks. Not for compacted topics.',
  }),
  'remote.log.copy.disable': boolean(false, {
    ...topic,
    doc: 'Pauses the uploads of a tiered topic. Uploaded records stay readable until they expire, and new ones stay on the disks.',
  }),
  'remote.log.delete.on.disable': boolean(false, {
    ...topic,
    doc: 'Allows `remote.storage.enable` to be set to false, which deletes the records that are only in the object store.',
  }),
};
