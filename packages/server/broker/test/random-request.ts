// Generates random requests from the protobuf descriptors. Most are well-formed, with values at the limits
// and names of existing resources, so that they pass the first checks. Some have mutated bytes. The same seed
// produces the same requests.

import { loadFileDescriptorSetFromBuffer } from '@grpc/proto-loader';
import { descriptorSet } from '@tidemark/grpc';

/** The parts of a field descriptor that are used here. */
interface Field {
  readonly name: string;
  readonly number: number;
  readonly label: string | number;
  readonly type: string | number;
  readonly typeName: string;
}

interface Message {
  readonly field: readonly Field[];
  readonly options?: { readonly mapEntry?: boolean } | null;
  readonly nestedType: readonly (Message & { readonly name: string })[];
}

interface Method {
  readonly path: string;
  readonly requestType: { readonly type: { readonly name: string } };
}

export interface Names {
  /** Values that name fields usually get, by field name. */
  readonly fields: Readonly<Record<string, readonly (string | number)[]>>;
  readonly bytes: readonly Buffer[];
}

const messages = new Map<string, Message>();
const requestTypes = new Map<string, string>();

function remember(name: string, message: Message): void {
  messages.set(name, message);
  for (const nested of message.nestedType) remember(`${name}.${nested.name}`, nested);
}

for (const [name, definition] of Object.entries(loadFileDescriptorSetFromBuffer(descriptorSet))) {
  const { type } = definition as { type?: object };
  if (type === undefined) {
    // A method's request type has no package name. It belongs to the package of the service.
    const inPackage = name.slice(0, name.lastIndexOf('.'));
    for (const { path, requestType } of Object.values(definition as Record<string, Method>)) {
      requestTypes.set(path, `${inPackage}.${requestType.type.name}`);
    }
  } else if ('field' in type) remember(name, type as Message);
}

/**
 * Returns the full name of the request type of a method such as `/tidemark.internal.v1.LogService/FindJobs`.
 */
export function requestTypeOf(path: string): string {
  const type = requestTypes.get(path);
  if (type === undefined) throw new RangeError(`there is no method ${path}`);
  return type;
}

const isRepeated = ({ label }: Field): boolean => label === 'LABEL_REPEATED' || label === 3;

function fieldsOf(type: string): readonly Field[] {
  const message = messages.get(type);
  if (message === undefined) throw new RangeError(`there is no message ${type}`);
  return message.field;
}

/** Resolves a type name from a field: the innermost scope that has it counts. */
function inScope(name: string, scope: string): string {
  const parts = scope.split('.');
  const candidates = parts.map((_, dropped) => [...parts.slice(0, parts.length - dropped), name].join('.'));
  return candidates.find((each) => messages.has(each)) ?? name;
}

/** The mulberry32 generator. Returns numbers from 0 (inclusive) to 1 (exclusive). */
function random(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

const INTS = [0, 0, 0, 1, 1, 2, 3, 5, 100, -1, -2, -3, 2 ** 31 - 1, -(2 ** 31), 65_536].map(BigInt);
const LONGS = [...INTS, 2n ** 53n - 1n, 2n ** 53n, 2n ** 63n - 1n, -(2n ** 63n), -(2n ** 53n)];
const DOUBLES = [0, -1, 1, 0.001, 1e9, 1e308, Infinity, -Infinity, NaN];
const TEXTS = [
  '',
  '.',
  '..',
  '-1',
  '1',
  '\u0000',
  'a\nb',
  '\u{1f600}'.repeat(40),
  'x'.repeat(250),
  '__proto__',
  '*',
];
const WRONG_JSON = [null, true, 1.5, 1e308, '1', 'x', '\ud800', [], [null], {}, { unknown: 1 }];

export class RandomRequest {
  readonly #chance: () => number;
  readonly #names: Names;

  constructor(seed: number, names: Names) {
    this.#chance = random(seed);
    this.#names = names;
  }

  /** `type` is a full name such as `tidemark.internal.v1.FetchRequest`. */
  of(type: string): Buffer {
    const bytes = this.#message(type, 0);
    return this.#chance() < 0.25 ? this.#mutated(bytes) : bytes;
  }

  /** Returns a request in Protobuf's JSON mapping. A few values have a wrong type. */
  jsonOf(type: string, depth = 0): object {
    const json: Record<string, unknown> = {};
    // Half of the fields are left out, because many exclude each other.
    for (const field of fieldsOf(type).filter(({ number }) => number === 1 || this.#chance() < 0.5)) {
      const values = Array.from({ length: this.#count(field, depth) }, () => this.#json(field, type, depth));
      if (messages.get(inScope(field.typeName, type))?.options?.mapEntry === true) {
        const entries = values as readonly ({ key?: string; value?: unknown } | null)[];
        json[field.name] = Object.fromEntries(entries.map((entry) => [entry?.key, entry?.value]));
      } else json[field.name] = isRepeated(field) ? values : values[0];
    }
    return json;
  }

  /** Random bytes. */
  noise(): Buffer {
    return Buffer.from(Array.from({ length: this.#below(200) }, () => this.#below(256)));
  }

  #below(limit: number): number {
    return Math.floor(this.#chance() * limit);
  }

  #pick<T>(from: readonly T[]): T {
    return from[this.#below(from.length)]!;
  }

  #message(type: string, depth: number): Buffer {
    const parts: Buffer[] = [];
    for (const field of fieldsOf(type)) {
      for (let left = this.#count(field, depth); left > 0; left--)
        parts.push(this.#field(field, type, depth));
    }
    return Buffer.concat(parts);
  }

  #count(field: Field, depth: number): number {
    if (!isRepeated(field)) return this.#chance() < 0.75 ? 1 : 0;
    if (depth > 0) return this.#below(4);
    return this.#pick([0, 1, 1, 1, 2, 3, 20]);
  }

  #field({ name, number, type, typeName }: Field, scope: string, depth: number): Buffer {
    const kind = String(type).replace('TYPE_', '');
    switch (kind) {
      case 'STRING':
        return lengthAndBytes(number, Buffer.from(this.#text(name)));
      case 'BYTES':
        return lengthAndBytes(number, this.#chance() < 0.7 ? this.#pick(this.#names.bytes) : this.noise());
      case 'MESSAGE':
        return lengthAndBytes(number, this.#message(inScope(typeName, scope), depth + 1));
      case 'DOUBLE': {
        const bytes = Buffer.alloc(8);
        bytes.writeDoubleLE(this.#pick(DOUBLES));
        return Buffer.concat([varint(BigInt(number * 8 + 1)), bytes]);
      }
      case 'BOOL':
        return varintField(number, BigInt(this.#below(2)));
      case 'ENUM':
        return varintField(number, BigInt(this.#below(5)));
      case 'INT32':
      case 'UINT32':
        return varintField(number, this.#usual(name) ?? this.#pick(INTS));
      case 'INT64':
        return varintField(number, this.#usual(name) ?? this.#pick(LONGS));
      default:
        throw new RangeError(`a field of type ${kind}`);
    }
  }

  #json({ name, type, typeName }: Field, scope: string, depth: number): unknown {
    if (this.#chance() < 0.01) return this.#pick(WRONG_JSON);
    switch (String(type).replace('TYPE_', '')) {
      case 'STRING':
        return this.#text(name);
      case 'BYTES':
        return (this.#chance() < 0.7 ? this.#pick(this.#names.bytes) : this.noise()).toString('base64');
      case 'MESSAGE':
        return this.jsonOf(inScope(typeName, scope), depth + 1);
      case 'DOUBLE':
        return String(this.#pick(DOUBLES));
      case 'BOOL':
        return this.#chance() < 0.5;
      case 'ENUM':
        return this.#below(5);
      case 'INT64':
        return String(this.#usual(name) ?? this.#pick(LONGS));
      default:
        return Number(this.#usual(name) ?? this.#pick(INTS));
    }
  }

  #usual(field: string): bigint | undefined {
    const values = this.#names.fields[field];
    return values === undefined || this.#chance() < 0.2 ? undefined : BigInt(this.#pick(values));
  }

  #text(field: string): string {
    const values = this.#chance() < 0.85 ? this.#names.fields[field] : undefined;
    return String(this.#pick(values ?? TEXTS));
  }

  #mutated(bytes: Buffer): Buffer {
    let mutated = Buffer.from(bytes);
    for (let left = 1 + this.#below(4); left > 0; left--) {
      const at = this.#below(mutated.length);
      switch (this.#below(4)) {
        case 0:
          if (mutated.length > 0) mutated[at] = mutated[at]! ^ (1 << this.#below(8));
          break;
        case 1:
          mutated = mutated.subarray(0, at);
          break;
        case 2:
          mutated = Buffer.concat([mutated.subarray(0, at), this.noise(), mutated.subarray(at)]);
          break;
        default:
          // Append a copy of a part.
          mutated = Buffer.concat([mutated, mutated.subarray(at, at + this.#below(64))]);
      }
    }
    return mutated;
  }
}

function varint(value: bigint): Buffer {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, value);
  while (rest >= 128n) {
    bytes.push(Number(rest & 127n) | 128);
    rest >>= 7n;
  }
  bytes.push(Number(rest));
  return Buffer.from(bytes);
}

const varintField = (number: number, value: bigint): Buffer =>
  Buffer.concat([varint(BigInt(number * 8)), varint(value)]);

const lengthAndBytes = (number: number, bytes: Buffer): Buffer =>
  Buffer.concat([varint(BigInt(number * 8 + 2)), varint(BigInt(bytes.length)), bytes]);
