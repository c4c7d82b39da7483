// The names in filters. Most are headers; some JMS names stand for other fields of a record.

import { encodeUtf8 } from '@tidemark/core';
import type { SearchTerm } from '@tidemark/record';
import type { Operand, OperandError } from './operands.ts';
import { isHeaderDefault, type RecordFields } from './record-fields.ts';
import { filterLimits } from './token-reader.ts';

/** JMS names that filters cannot use, with the reason. */
const unavailable: Readonly<Record<string, string>> = {
  JMSDestination: 'a consumer knows the topics that it reads',
  JMSExpiration: 'JMS does not allow it in selectors',
  JMSRedelivered: 'JMS does not allow it in selectors',
  JMSReplyTo: 'JMS does not allow it in selectors',
  JMSXDeliveryCount: 'a record must match or not, however often it is delivered',
};

export function recordOperand(name: string, fields: RecordFields): Operand | OperandError {
  if (name === 'JMSTimestamp') return { kind: 'number', value: () => fields.timestampMs };
  if (name === 'JMSXGroupID') {
    return { kind: 'header', text: fields.key(), termOf: (value) => ({ header: undefined, value }) };
  }
  if (Object.hasOwn(unavailable, name)) return `${name} cannot be used in a filter: ${unavailable[name]!}`;
  const text = fields.header(name);
  if (fields.headerCount > filterLimits.headers) {
    return `The filter uses more than ${filterLimits.headers} different headers`;
  }
  const termOf = (value: Uint8Array): SearchTerm | undefined =>
    isHeaderDefault(name, value) ? undefined : { header: encodeUtf8(name), value };
  return { kind: 'header', text, termOf };
}
