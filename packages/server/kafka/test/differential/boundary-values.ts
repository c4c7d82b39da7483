// The values that a field of a request is tried with, by its type and name. All of them can be encoded in the
// field, and none makes a broker allocate or wait without bounds. Scenarios replace them where they know the
// limits of a field better.

import type { FieldDescription } from '@tidemark/codec';
import { isList, type Json } from './sequence.ts';

export const MAX_INT32 = 2 ** 31 - 1;
const MAX = Number.MAX_SAFE_INTEGER;
export const UNKNOWN_ID = 'dW5rbm93bi10b3BpYy1pZA';

const BY_TYPE: Readonly<Record<string, readonly Json[]>> = {
  boolean: [false, true],
  int8: [0, 1],
  int16: [-1, 0, 1, 2 ** 15 - 1],
  int32: [-1, 0, 1, MAX_INT32],
  int64: [-1, 0, 1, MAX],
  float64: [-1, 0, 0.5, 1],
  uuid: ['', UNKNOWN_ID],
  string: ['', '~other', '~not a näme'],
  bytes: ['', 'ff'],
};

const BY_NAME: readonly (readonly [RegExp, readonly Json[]])[] = [
  // With a short timeout, the response would depend on the speed of the machine.
  [/^timeoutMs$/, [MAX_INT32]],
  [/^maxWaitMs$/, [-1, 0, 1]],
  // Small IDs belong to other sequences.
  [/^producerId$|ProducerId$/, [-1, 999_999_999]],
  [/^(generationIdOrM|m)emberEpoch$/, [-1, 0, MAX_INT32]],
];

function scalarValues(name: string, { shape }: FieldDescription): readonly Json[] {
  return BY_NAME.find(([pattern]) => pattern.test(name))?.[1] ?? BY_TYPE[shape.type] ?? [];
}

/** Returns each value with its label. `usual` is the value of the field in the scenario. */
export function boundaryValues(
  name: string,
  field: FieldDescription,
  version: number,
  usual: Json,
): (readonly [string, Json])[] {
  const { shape, rules } = field;
  const labeled = (value: Json) => [JSON.stringify(value), value] as const;
  const none = version >= rules.nullableSince && shape.type !== 'records' ? [labeled(null)] : [];
  if (shape.type !== 'array') return [...none, ...scalarValues(name, field).map(labeled)];
  const twice = isList(usual) && usual.length > 0 ? [['twice', [usual[0]!, ...usual]] as const] : [];
  return [
    ...none,
    labeled([]),
    ...twice,
    ...scalarValues(name, shape.element).map((value) => labeled([value])),
  ];
}
