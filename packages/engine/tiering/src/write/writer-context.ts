// What the leaders of all remote logs on a broker share.

import type { ByteBudget, Sleeper } from '@tidemark/async';
import type { MetadataImage } from '@tidemark/controller';
import type { Clock, ObjectStore, Prng } from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import type { RetentionFloors } from '@tidemark/replica';
import type { RemoteCatalog } from '../read/remote-catalog.ts';
import type { TieredStorageSettings } from '../tiering-settings.ts';
import type { TransferQuota } from '../transfer-quota.ts';
import type { RemoteCommits } from './remote-commits.ts';

export interface WriterContext {
  readonly clock: Clock;
  readonly prng: Prng;
  readonly codecs: Codecs;
  /** Closed when the broker stops. */
  readonly sleeper: Sleeper;
  readonly settings: TieredStorageSettings;
  readonly store: ObjectStore;
  readonly catalog: RemoteCatalog;
  readonly commits: RemoteCommits;
  readonly floors: RetentionFloors;
  /** The memory for segments. */
  readonly buffers: ByteBudget;
  readonly quota: TransferQuota;
  /** Logs an error. */
  readonly onError: (cause: unknown, doing: string) => void;
  /** The image that the partitions have applied. */
  readonly image: () => MetadataImage;
}
