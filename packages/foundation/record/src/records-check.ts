// Validates the records of one batch on another thread.

import { validateRecords } from './batch-records-rules.ts';
import type { Codecs } from './compression-type.ts';
import type { BatchValidationError, ValidatedBatch, ValidationRules } from './validation-rules.ts';

export interface RecordsCheck {
  /** The batch header, which `BatchValidation.next` has already validated. */
  readonly header: ValidatedBatch;
  readonly rules: Omit<ValidationRules, 'codecs'>;
}

export interface CheckedRecords {
  readonly ok: true;
  /** The batch header, including the fields that the validation of the records has set. */
  readonly header: ValidatedBatch;
  readonly fault: BatchValidationError | undefined;
}

export function checkRecords(
  batch: Uint8Array,
  { header, rules }: RecordsCheck,
  codecs: Codecs,
): CheckedRecords {
  const checked = { ...header, at: 0 };
  const fault = validateRecords(batch, checked, { ...rules, codecs });
  return { ok: true, header: { ...checked, at: header.at }, fault };
}
