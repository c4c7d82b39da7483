// Validates the batches once, with the settings that the topic has when they arrive. Costly batches
// wait for the `ValidationQueue`, and all later requests of the partition wait behind them.

import type { Failure } from '@tidemark/core';
import { correctTimestamps, validateBatches, type ValidationRules } from '@tidemark/record';
import type { AppendPreparation, PendingAppend } from '../pending-append.ts';
import { COMPRESSION_COST, compressionFor } from '../topic-compression.ts';
import type { ValidationQueue, ValidationResult } from '../validation-queue.ts';
import { validationRules, type RulesOptions } from '../validation-rules.ts';

export function validateRecords(
  options: RulesOptions & { readonly validations: ValidationQueue | undefined },
): AppendPreparation<ValidationResult> {
  const { validations } = options;
  return {
    prepare: (append) => {
      const { partition, request } = append;
      const { bytes } = append.entry;
      const rules = rulesFor(options, append, bytes);
      const partitionCount = request.partitions.length;
      const compressionCost = COMPRESSION_COST[compressionFor(append)];
      const result =
        validations !== undefined &&
        (compressionCost > 0 || validations.isNeeded(partition, bytes, partitionCount))
          ? validations.validate({
              partition,
              partitionCount,
              bytes,
              rules,
              compressionCost,
              chargeTime: request.chargeTime,
            })
          : validateBatches(bytes, rules);
      return result instanceof Promise ? result : accept(append, bytes, result);
    },
    recheck: (append, result) => result && accept(append, append.entry.bytes, result),
  };
}

/** Replaces `sent` with batches to which the broker has added headers. */
export function replaceRecords(
  options: RulesOptions,
  append: PendingAppend,
  bytes: Uint8Array,
): Failure | undefined {
  return accept(append, bytes, validateBatches(bytes, rulesFor(options, append, bytes)));
}

function rulesFor(
  options: RulesOptions,
  { entry, partition, nowMs }: PendingAppend,
  bytes: Uint8Array,
): ValidationRules {
  return validationRules(options, {
    settings: partition.settings,
    sizeBytes: bytes.length,
    addedBytes: Math.max(0, bytes.length - entry.bytes.length),
    nowMs,
  });
}

function accept(append: PendingAppend, bytes: Uint8Array, result: ValidationResult): Failure | undefined {
  if (!result.ok) return result;
  correctTimestamps(bytes, result.batches, append.nowMs);
  append.sent = { ok: true, bytes, batches: result.batches };
  const { contains } = append;
  for (const batch of result.batches) {
    contains.jobIds ||= batch.hasJobId === true;
    contains.recordIds ||= batch.hasRecordId === true;
    contains.schedules ||= batch.hasMarkedHeader === true;
    contains.transaction ||= batch.isTransactional;
  }
  return undefined;
}
