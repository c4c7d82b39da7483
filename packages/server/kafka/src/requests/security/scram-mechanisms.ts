// Kafka's numbers for SCRAM mechanisms.

import { scramMechanisms } from '@tidemark/core';

/** Unknown numbers are passed on, because `api` rejects them with UNSUPPORTED_SASL_MECHANISM. */
export const scramMechanismName = (code: number): string => scramMechanisms[code - 1] ?? `number ${code}`;
export const scramMechanismCode = (name: string): number =>
  (scramMechanisms as readonly string[]).indexOf(name) + 1;
