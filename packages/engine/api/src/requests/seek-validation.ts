// Validates a seek, for consumer groups and share groups.

import { failure, isFailure, type Failure } from '@tidemark/core';
import { checkOffset } from './partition-validation.ts';

export function checkSeek({
  offset,
  skipFrom = 0,
}: {
  readonly offset: number;
  readonly skipFrom?: number | undefined;
}): Failure | undefined {
  const checked = checkOffset(offset, 'offset');
  if (isFailure(checked)) return checked;
  if (skipFrom >= 0 && skipFrom <= offset) return undefined;
  return failure('INVALID_REQUEST', `skip_from is ${skipFrom}; it must be from 0 to the offset, ${offset}`);
}
