// Measures a protobuf message without decoding it. A small message can decode to a large object: an empty
// repeated message takes 2 bytes on the wire and 200 in the heap.

import { MessageReader, WIRE_BYTES, WIRE_FIXED32, WIRE_FIXED64, WIRE_VARINT } from '../protobuf-wire.ts';
import type { MessageShape } from '../service-codecs.ts';

/** An object with its place in a list. Each field of its type adds a slot, and each list an array. */
const OBJECT_BYTES = 64;
const FIELD_BYTES = 16;
const LIST_BYTES = 32;
/** A list that has a first element gets room for 17. */
const FIRST_ELEMENT_BYTES = 160;
/** A string takes up to two bytes for each byte of UTF-8, and this much more. */
const STRING_BYTES = 40;
/** The Buffer object for a field of bytes, which is a view of the message. */
const VIEW_BYTES = 112;
const NUMBER_BYTES = 16;

export interface RequestSize {
  /** An upper bound for the heap of the decoded message. */
  heapBytes: number;
  /** The size of the strings and bytes. */
  contentBytes: number;
  /** The elements of lists and maps at all levels. Numbers are left out, because they stay small. */
  entryCount: number;
  /** The part of `entryCount` that is at the top level. */
  topEntryCount: number;
}

interface FieldPlan {
  readonly type: 'message' | 'string' | 'bytes' | 'number';
  readonly isEntry: boolean;
  readonly numberWire: number;
  readonly message: MessagePlan | undefined;
}

interface MessagePlan {
  readonly objectBytes: number;
  /** By field number. */
  readonly fields: readonly (FieldPlan | undefined)[];
}

/**
 * Returns a function that measures messages of this shape. It stops when `heapBytes` is above `maxHeapBytes`,
 * and throws INVALID_REQUEST if the message is malformed.
 */
export function requestSizer(shape: MessageShape): (message: Buffer, maxHeapBytes: number) => RequestSize {
  const plan = planOf(shape);
  return (message, maxHeapBytes) => {
    const size = { heapBytes: 0, contentBytes: 0, entryCount: 0, topEntryCount: 0 };
    size.topEntryCount = measure(new MessageReader(message), plan, size, maxHeapBytes);
    return size;
  };
}

const numberWireOf = (type: string): number =>
  /^(double|s?fixed64)$/.test(type)
    ? WIRE_FIXED64
    : /^(float|s?fixed32)$/.test(type)
      ? WIRE_FIXED32
      : WIRE_VARINT;

function planOf(shape: MessageShape): MessagePlan {
  const fields: (FieldPlan | undefined)[] = [];
  let objectBytes = OBJECT_BYTES;
  for (const { id, type, kind, keyType = 'string', message } of shape.fields) {
    const isEntry = kind !== 'single';
    objectBytes += FIELD_BYTES + (isEntry ? LIST_BYTES : 0) + (type === 'bytes' && !isEntry ? VIEW_BYTES : 0);
    const value: FieldPlan = {
      type: message === undefined ? (type === 'string' || type === 'bytes' ? type : 'number') : 'message',
      isEntry: kind === 'list',
      numberWire: numberWireOf(type),
      message: message && planOf(message),
    };
    const key: FieldPlan = {
      type: keyType === 'string' ? 'string' : 'number',
      isEntry: false,
      numberWire: numberWireOf(keyType),
      message: undefined,
    };
    const pair: MessagePlan = { objectBytes: 2 * OBJECT_BYTES, fields: [undefined, key, value] };
    fields[id] = kind === 'map' ? { type: 'message', isEntry, numberWire: 0, message: pair } : value;
  }
  return { objectBytes, fields };
}

/** Returns the number of entries at the level of this message. */
function measure(reader: MessageReader, plan: MessagePlan, size: RequestSize, maxHeapBytes: number): number {
  let entryCount = 0;
  /** A bit for each list that has an element. */
  let filledLists = 0;
  size.heapBytes += plan.objectBytes;
  while (size.heapBytes <= maxHeapBytes && reader.next()) {
    const field = plan.fields[reader.field];
    if (field === undefined) {
      reader.skip();
      continue;
    }
    if (field.isEntry && (filledLists & (1 << reader.field)) === 0) {
      filledLists |= 1 << reader.field;
      size.heapBytes += FIRST_ELEMENT_BYTES;
    }
    if (field.type === 'number') {
      // A packed number takes at least one byte. protobufjs ignores the wire type of a single number, so with
      // a wrong one it would find other fields than this function.
      if (field.isEntry && reader.wire === WIRE_BYTES) size.heapBytes += NUMBER_BYTES * reader.skipContents();
      else {
        reader.skipAs(field.numberWire);
        if (field.isEntry) size.heapBytes += NUMBER_BYTES;
      }
      continue;
    }
    if (field.isEntry) entryCount += 1;
    if (field.message !== undefined) measure(reader.nested(), field.message, size, maxHeapBytes);
    else {
      const length = reader.skipContents();
      size.contentBytes += length;
      if (field.type === 'string') size.heapBytes += STRING_BYTES + 2 * length;
      else if (field.isEntry) size.heapBytes += VIEW_BYTES;
    }
  }
  size.entryCount += entryCount;
  return entryCount;
}
