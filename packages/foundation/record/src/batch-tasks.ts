// The work on one batch that can run on another thread. Contract: arguments and results are plain data. The
// batch is not modified. The `bytes` of a result have their own buffer, which may be transferred.

import { compactBatch, inflateBatch, type CompactionRules } from './batch-compaction.ts';
import { BATCH_HEADER_BYTES } from './batch-header.ts';
import { batchKeys } from './batch-keys.ts';
import type { Codecs } from './compression-type.ts';
import { hasStoredRecordIds } from './record-id.ts';
import { checkRecords } from './records-check.ts';

interface Selection extends Omit<CompactionRules, 'codecs' | 'isKept'> {
  /** One byte per record: 1 keeps it. */
  readonly kept: Uint8Array;
}

const tasks = {
  check: checkRecords,
  keys: (batch: Uint8Array, _options: undefined, codecs: Codecs) => batchKeys(batch, codecs),
  inflate: (batch: Uint8Array, _options: undefined, codecs: Codecs) => inflateBatch(batch, { codecs }),
  recordIds(batch: Uint8Array, _options: undefined, codecs: Codecs) {
    const plain = inflateBatch(batch, { codecs });
    return plain.ok
      ? { ok: plain.ok, hasIds: hasStoredRecordIds(plain.bytes.subarray(BATCH_HEADER_BYTES)) }
      : plain;
  },
  compact(batch: Uint8Array, { kept, ...rules }: Selection, codecs: Codecs) {
    let index = 0;
    return compactBatch(batch, { ...rules, codecs, isKept: () => kept[index++] === 1 });
  },
};

export type BatchTaskName = keyof typeof tasks;
export type BatchTaskResult<N extends BatchTaskName> = ReturnType<(typeof tasks)[N]>;

export interface BatchTask<N extends BatchTaskName = BatchTaskName> {
  readonly name: N;
  /** One complete batch. */
  readonly batch: Uint8Array;
  readonly options: Parameters<(typeof tasks)[N]>[1];
}

export function runBatchTask<N extends BatchTaskName>(
  { name, batch, options }: BatchTask<N>,
  codecs: Codecs,
): BatchTaskResult<N> {
  // The compiler cannot relate the name to the types of its task.
  return tasks[name](batch, options as never, codecs) as BatchTaskResult<N>;
}
