// Field codecs shared by commands and metadata records. Client input is transmitted unchanged, even if it is
// invalid, such as a negative count. Only the handler of the command validates it.

import {
  byteString,
  constant,
  flag,
  integer,
  listOf,
  MalformedRecord,
  nullable,
  optional,
  struct,
  text,
  uuid,
  type FieldCodec,
  type FieldCodecs,
  type FieldsOf,
  type CodecValue,
} from '@tidemark/codec';
import {
  errorTable,
  MAX_INT32,
  type BrokerEpoch,
  type BrokerId,
  type ErrorName,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';

/** Limit of `signedVarint` in both directions. Larger than any int32. */
const MAX_SIGNED = 2 ** 51;

export const int32 = <T extends number>(): FieldCodec<T> => integer<T>(MAX_INT32);
export const int64 = <T extends number>(minimum: 0 | -1 = 0): FieldCodec<T> =>
  integer<T>(Number.MAX_SAFE_INTEGER - 1, minimum);

/** Stands for the leader of a partition that has none. */
export const NO_LEADER = -1;
export type LeaderId = BrokerId | typeof NO_LEADER;
export const leaderId = integer<LeaderId>(MAX_INT32, NO_LEADER);

export const brokerIds = listOf(int32<BrokerId>());
/** Identifies an incarnation of a broker. */
export const brokerIncarnation = { brokerId: int32<BrokerId>(), brokerEpoch: int64<BrokerEpoch>() };
export const partitionId = { topicId: uuid<TopicId>(), partition: int32<PartitionIndex>() };

export const offlineReplica = struct({
  ...partitionId,
  /** Why the replica cannot be opened, for operators. */
  cause: text,
  /** The broker has not tried to open the log, so nothing suggests that it lacks records. */
  isUntouched: optional(flag),
});
export type OfflineReplica = CodecValue<typeof offlineReplica>;

/**
 * An open replica with a damaged batch. `source`: a broker whose replica is intact, if the damaged one should
 * be copied again now.
 */
export const damagedReplica = struct({ ...partitionId, cause: text, source: nullable(int32<BrokerId>()) });
export type DamagedReplica = CodecValue<typeof damagedReplica>;

/** A replica whose broker has returned with another log directory. */
export const lostReplica = struct({
  brokerId: int32<BrokerId>(),
  /** The directory that had the replica. */
  directoryId: text,
  /** Whether the replica could have been elected without an unclean election. */
  wasCandidate: flag,
});
export type LostReplica = CodecValue<typeof lostReplica>;

/** The size of the file system that has a broker's logs, and how much of it the broker can still fill. */
export const diskSpace = struct({ freeBytes: int64<number>(), totalBytes: int64<number>() });
export type DiskSpace = CodecValue<typeof diskSpace>;

/** Address of one of a node's listeners. */
export const endpoint = struct({ name: text, host: text, port: integer(65535) });
export type Endpoint = CodecValue<typeof endpoint>;

/** Four bytes, big-endian, so that encoded numbers sort like the numbers. */
export const sortedInt32 = <T extends number>(): FieldCodec<T> => ({
  values: { kind: 'integer', minimum: 0, maximum: MAX_INT32 },
  write: (writer, value) => {
    for (const shift of [24, 16, 8, 0]) writer.byte((value >>> shift) & 0xff);
  },
  read: (reader) => {
    const value = reader.byte() * 2 ** 24 + reader.byte() * 2 ** 16 + reader.byte() * 2 ** 8 + reader.byte();
    if (value > MAX_INT32) throw new MalformedRecord(`has a number above ${MAX_INT32}`);
    return value as T;
  },
});

/** An integer from client input, zigzag-encoded. */
export const signedVarint: FieldCodec<number> = {
  values: { kind: 'integer', minimum: -MAX_SIGNED, maximum: MAX_SIGNED },
  write: (writer, value) => {
    if (!Number.isInteger(value) || Math.abs(value) > MAX_SIGNED) {
      throw new RangeError(`${value} is not an integer of at most 2^51`);
    }
    writer.unsigned(value < 0 ? -2 * value - 1 : 2 * value);
  },
  read: (reader) => {
    const bits = reader.unsigned(2 * MAX_SIGNED);
    return bits % 2 === 0 ? bits / 2 : -(bits + 1) / 2;
  },
};

/** A finite number as eight bytes, big-endian. */
export const double: FieldCodec<number> = {
  values: { kind: 'double' },
  write: (writer, value) => {
    const bytes = new Uint8Array(8);
    new DataView(bytes.buffer).setFloat64(0, value);
    writer.bytes(bytes);
  },
  read: (reader) => {
    const bytes = reader.bytes(8);
    const value = new DataView(bytes.buffer, bytes.byteOffset, 8).getFloat64(0);
    if (!Number.isFinite(value)) throw new MalformedRecord('has an invalid number');
    return value;
  },
};

/** Like `byteString`, but reading returns a copy. */
export const copiedBytes: FieldCodec<Uint8Array> = {
  ...byteString,
  read: (reader) => byteString.read(reader).slice(),
};

/** One of several words, encoded by its position. Append new words at the end. */
export function enumOf<const T extends string>(...words: readonly T[]): FieldCodec<T> {
  return {
    values: { kind: 'either', of: words.map((word) => constant(word)) },
    write: (writer, value) => writer.byte(words.indexOf(value)),
    read: (reader) => {
      const place = reader.byte();
      const word = words[place];
      if (word === undefined) throw new MalformedRecord(`has the unknown value ${place}`);
      return word;
    },
  };
}

/**
 * `recovered`: the leader was elected from replicas with all committed records. `recovering`: the leader was
 * elected uncleanly and has not changed the ISR since (KIP-704).
 */
export const leaderRecoveryState = enumOf('recovered', 'recovering');
export type LeaderRecoveryState = CodecValue<typeof leaderRecoveryState>;

/** Why the controller has started a reassignment by itself. */
export const repairCause = enumOf('absent-broker', 'internal-topic', 'new-broker', 'racks');
export type RepairCause = CodecValue<typeof repairCause>;

/** Keeps the map's order. */
export const textMap: FieldCodec<ReadonlyMap<string, string>> = {
  values: { kind: 'text map' },
  write: (writer, map) => {
    writer.unsigned(map.size);
    for (const [name, value] of map) {
      text.write(writer, name);
      text.write(writer, value);
    }
  },
  read: (reader) => {
    const count = reader.unsigned();
    if (count > reader.left / 2)
      throw new MalformedRecord(`has ${count} entries in only ${reader.left} bytes`);
    const map = new Map<string, string>();
    for (let at = 0; at < count; at++) {
      const name = text.read(reader);
      if (map.has(name)) throw new MalformedRecord('has a duplicate name');
      map.set(name, text.read(reader));
    }
    return map;
  },
};

/** Encoded by name. A name that this version does not know becomes UNKNOWN_SERVER_ERROR. */
const errorName: FieldCodec<ErrorName> = {
  values: { kind: 'either', of: Object.keys(errorTable).map((name) => constant(name)) },
  write: text.write,
  read: (reader) => {
    const name = text.read(reader);
    return Object.hasOwn(errorTable, name) ? (name as ErrorName) : 'UNKNOWN_SERVER_ERROR';
  },
};
const failureParts = { ok: constant(false), error: errorName, message: text };
export const failureFields: FieldCodec<Failure> = struct(failureParts);

/** A success or failure, each with the fields that identify the item. */
export function resultCodec<Done extends FieldCodecs, Rejected extends FieldCodecs>(
  done: Done,
  rejected: Rejected,
): FieldCodec<({ readonly ok: true } & FieldsOf<Done>) | (Failure & FieldsOf<Rejected>)> {
  const success = struct<{ readonly ok: true } & FieldsOf<Done>>({ ok: constant(true), ...done } as never);
  const failed = struct<Failure & FieldsOf<Rejected>>({ ...failureParts, ...rejected } as never);
  return {
    values: { kind: 'either', of: [success, failed] },
    write: (writer, result) => {
      flag.write(writer, result.ok);
      if (result.ok) success.write(writer, result);
      else failed.write(writer, result);
    },
    read: (reader) => (flag.read(reader) ? success.read(reader) : failed.read(reader)),
  };
}

/** A result without identifying fields, for items that are identified by their position in the request. */
export const plainResultCodec = resultCodec({}, {});
