// Generated from packages/foundation/config/src/group/queue-options.ts by "make generate"; do not edit.
import type { Duration } from '../settings/duration.ts';

export interface SimpleQueueOptions {
  /** How often a job runs before it is dead. It is a whole number from 1 to 100. Default: 5. */
  readonly attempts?: number | undefined;
  /** The largest fraction by which a backoff is randomly shortened, such as 0.5. It is a number from 0 to 1. Default: 0. */
  readonly jitter?: number | undefined;
  /** How many jobs can run at once over all workers. It is a whole number from 1 to 2147483647. Default: no limit. Null removes the limit. */
  readonly maxActive?: number | null | undefined;
  /** How long after a job was added its ID stays taken, even if it is finished. It is a duration of at least 0 ms. Default: 3600000 ms. */
  readonly deduplicationWindow?: Duration | undefined;
}

export interface SimpleQueueValues {
  readonly attempts: number;
  readonly jitter: number;
  readonly maxActive: number | null;
  readonly deduplicationWindow: number;
}
