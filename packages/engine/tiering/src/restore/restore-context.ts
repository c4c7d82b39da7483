// What the operator's commands on the bucket share. Functions reject with TidemarkError.

import type { MetadataImage } from '@tidemark/controller';
import {
  failure,
  isFailure,
  ObjectStoreError,
  TidemarkError,
  type Clock,
  type Failure,
  type Prng,
} from '@tidemark/core';
import type { MetadataNode } from '@tidemark/quorum';
import type { BucketScanner } from './bucket-scanner.ts';

export interface RestoreContext {
  readonly clock: Clock;
  readonly prng: Prng;
  readonly scanner: BucketScanner;
  readonly metadata: Pick<MetadataNode, 'image' | 'readBarrier' | 'submit'>;
}

export const CONTROLLER_TIMEOUT_MS = 30_000;

/** An image with everything that was committed before the call. */
export async function currentImage({ metadata }: RestoreContext): Promise<MetadataImage> {
  orThrow(await metadata.readBarrier(CONTROLLER_TIMEOUT_MS));
  return metadata.image;
}

export function orThrow<T>(result: T | Failure): T {
  if (isFailure(result)) throw TidemarkError.from(result);
  return result;
}

/** Rethrows anything but TidemarkError and ObjectStoreError. */
export function toFailure(cause: unknown): Failure {
  if (cause instanceof TidemarkError) return failure(cause.error, cause.detail);
  if (cause instanceof ObjectStoreError)
    return failure('KAFKA_STORAGE_ERROR', `The bucket cannot be read or changed: ${cause.message}`);
  throw cause;
}
