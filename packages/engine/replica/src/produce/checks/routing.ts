// Rejects unroutable records, and decides what the log gets: duplicates are dropped, and scheduled and
// forwarded records are staged. Bindings can change during a wait, so every pass decides again. It sets
// `stored`, and leaves the records in `sent` as they are.

import { isFailure } from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import { withoutRecords } from '../job-batches.ts';
import { droppedRecords, type AppendCheck } from '../pending-append.ts';
import { stageScheduledBatches } from '../scheduled-batches.ts';
import type { UnroutableRecords } from '../unroutable-records.ts';
import type { WriteCheck } from '../write-intent.ts';

interface RoutingOptions {
  readonly codecs: Codecs;
  readonly unroutable: UnroutableRecords;
  readonly checkForwarding: WriteCheck;
}

export function routingCheck({ codecs, unroutable, checkForwarding }: RoutingOptions): AppendCheck {
  return (append) => {
    const { request, partition, sent, jobs, nowMs } = append;
    const forwarding = unroutable.decide(partition, sent, checkForwarding);
    if (isFailure(forwarding)) return forwarding;
    const duplicates = droppedRecords(append, jobs?.duplicates ?? []);
    let stored = duplicates.length === 0 ? sent : withoutRecords(sent, duplicates, codecs);
    if (!stored.ok) return stored;
    if (forwarding !== undefined || append.contains.schedules) {
      stored = stageScheduledBatches(
        stored.bytes,
        stored.batches,
        nowMs,
        codecs,
        request.principal,
        forwarding,
      );
      if (!stored.ok) return stored;
    }
    append.stored = stored;
    return undefined;
  };
}
