// The rule for the impairment `disk`. A broker reports no free space from the moment that it refuses
// producers until it has clearly more room again, so the rule needs no hysteresis of its own.

import type { BrokerId } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { SessionsView } from './broker-sessions.ts';

export function fullDisks(
  { image, sessions }: { readonly image: MetadataImage; readonly sessions: SessionsView },
  stored: ReadonlyMap<BrokerId, string>,
): ReadonlyMap<BrokerId, string> {
  const full = image.brokers().filter(({ id }) => {
    // A heartbeat lacks the space if the file system does not report it and no write has failed.
    const hasReported = sessions.hasReportedDisk(id);
    return hasReported ? sessions.diskSpace(id)?.freeBytes === 0 : stored.has(id);
  });
  return new Map(full.map(({ id }) => [id, 'its disk is full']));
}
