// The binary format of messages: version, type, then the fields in order (unsigned varints, lengths before
// bytes). Messages of other versions are rejected.

import {
  byteString,
  FieldReader,
  FieldWriter,
  flag,
  integer,
  listOf,
  MalformedRecord,
  optional,
  struct,
  type FieldCodec,
  uuid,
} from '@tidemark/codec';
import { failure, MAX_INT32, type Failure, type NodeId, type Offset, type Term } from '@tidemark/core';
import type { Entry, EntryKind, LogPosition } from './entry.ts';
import type { AppendRequest, AppendResponse, RaftMessage, SnapshotId } from './message.ts';
import type { ReplicaKey } from './replica.ts';
import { decodeVoters, endpointCodec, nodeIdCodec, replicaCodec, votersCodec } from './voters-codec.ts';

const MESSAGE_VERSION = 1;

const offsetCodec = integer<Offset>(Number.MAX_SAFE_INTEGER);
const termCodec = integer<Term>(MAX_INT32);
const count = integer<number>(Number.MAX_SAFE_INTEGER);
const position = struct<LogPosition>({ endOffset: offsetCodec, term: termCodec });
const snapshotId = struct<SnapshotId>({ endOffset: offsetCodec, term: termCodec });

/** Encodes the receiver of a message. The directory ID is optional, because the sender may not know it. */
const receiver: FieldCodec<ReplicaKey> = {
  write: (writer, { nodeId, directoryId }) => {
    nodeIdCodec.write(writer, nodeId);
    optionalUuid.write(writer, directoryId === '' ? undefined : directoryId);
  },
  read: (reader) => {
    const nodeId: NodeId = nodeIdCodec.read(reader);
    return { nodeId, directoryId: optionalUuid.read(reader) ?? '' };
  },
};
const optionalUuid = optional(uuid<string>());

const KINDS: readonly EntryKind[] = ['data', 'leaderChange', 'voters'];

const entry: FieldCodec<Entry> = {
  write: (writer, { kind, term, baseOffset, endOffset, payload }) => {
    writer.byte(KINDS.indexOf(kind));
    termCodec.write(writer, term);
    offsetCodec.write(writer, baseOffset);
    writer.unsigned(endOffset - baseOffset);
    byteString.write(writer, payload);
  },
  read: (reader) => {
    const kind = KINDS[reader.byte()];
    if (kind === undefined) throw new MalformedRecord('has an entry of an unknown type');
    const term = termCodec.read(reader);
    const baseOffset = offsetCodec.read(reader);
    const width = reader.unsigned();
    const endOffset = (baseOffset + width) as Offset;
    if (width === 0 || !Number.isSafeInteger(endOffset)) {
      throw new MalformedRecord('has an entry without offsets');
    }
    const view = byteString.read(reader);
    // The log can retain the entry for days, and a view would keep its whole buffer alive. That includes a
    // slab, whose other messages are soon garbage.
    const payload = view.buffer.byteLength > 2 * view.length ? new Uint8Array(view) : view;
    // Reject a malformed `voters` or `leaderChange` entry now, because the replica could not process it once
    // it is in the log.
    if (kind !== 'data' && width !== 1)
      throw new MalformedRecord(`has a ${kind} entry with ${width} offsets`);
    if (kind === 'voters' && !decodeVoters(payload).ok) throw new MalformedRecord('has an invalid voter set');
    return { kind, term, baseOffset, endOffset, payload };
  },
};

const entryList = listOf(entry);

/** Entries must be contiguous, and their terms must not decrease. */
const entries: FieldCodec<readonly Entry[]> = {
  write: entryList.write,
  read: (reader) => {
    const list = entryList.read(reader);
    for (let at = 1; at < list.length; at++) {
      const before = list[at - 1]!;
      if (list[at]!.baseOffset !== before.endOffset || list[at]!.term < before.term) {
        throw new MalformedRecord('has entries out of order');
      }
    }
    return list;
  },
};

type TypeOf = RaftMessage['type'];
type MessageOf<T extends TypeOf> = Extract<RaftMessage, { readonly type: T }>;
type Fields<T extends TypeOf> = Omit<MessageOf<T>, 'type' | 'from' | 'to' | 'term'>;
/** `timeoutNow` has no fields. */
const nothing: FieldCodec<object> = { write: () => undefined, read: () => ({}) };

/** The wire code and the fields of each message type. A code never changes and is never reused. */
const schemas: { readonly [T in TypeOf]: { readonly code: number; readonly fields: FieldCodec<Fields<T>> } } =
  {
    vote: { code: 1, fields: struct<Fields<'vote'>>({ pre: flag, last: position, transfer: flag }) },
    voteResponse: { code: 2, fields: struct<Fields<'voteResponse'>>({ pre: flag, granted: flag }) },
    append: {
      code: 3,
      fields: struct<Fields<'append'>>({
        previous: position,
        commitOffset: offsetCodec,
        round: count,
        entries,
      }),
    },
    appendResponse: {
      code: 4,
      fields: struct<Fields<'appendResponse'>>({
        round: count,
        matchOffset: optional(offsetCodec),
        rejection: optional(
          struct<NonNullable<AppendResponse['rejection']>>({ previous: position, conflict: position }),
        ),
      }),
    },
    snapshot: {
      code: 5,
      fields: struct<Fields<'snapshot'>>({
        snapshot: snapshotId,
        voters: votersCodec,
        position: count,
        isLast: flag,
        round: count,
        bytes: byteString,
      }),
    },
    snapshotResponse: {
      code: 6,
      fields: struct<Fields<'snapshotResponse'>>({
        snapshot: snapshotId,
        nextPosition: optional(count),
        round: count,
      }),
    },
    join: { code: 7, fields: struct<Fields<'join'>>({ last: position, endpoint: endpointCodec }) },
    leaderHint: {
      code: 8,
      fields: struct<Fields<'leaderHint'>>({ leader: optional(replicaCodec), voters: votersCodec }),
    },
    timeoutNow: { code: 9, fields: nothing },
  };

const typeByCode = new Map(
  (Object.keys(schemas) as TypeOf[]).map((type) => [schemas[type].code, type] as const),
);

/**
 * Estimates the encoded size of a message with entries, so that the write buffer does not have to grow.
 * Returns undefined for other messages, which usually fit into the default capacity.
 */
function capacityFor(message: RaftMessage): number | undefined {
  if (message.type !== 'append' || message.entries.length === 0) return undefined;
  return message.entries.reduce((sum, { payload }) => sum + payload.length + ENTRY_BYTES, HEADER_BYTES);
}

/**
 * Estimated encoded sizes of a message's header and of an entry without its payload. Most messages need less.
 */
const HEADER_BYTES = 96;
const ENTRY_BYTES = 24;

/** Encodes a Raft message. The result starts with `prefixBytes` zero bytes, which the transport fills in. */
export function encodeMessage(message: RaftMessage, prefixBytes = 0): Uint8Array {
  const writer = new FieldWriter(capacityFor(message));
  for (let at = 0; at < prefixBytes; at++) writer.byte(0);
  const { code, fields } = schemas[message.type];
  writer.unsigned(MESSAGE_VERSION);
  writer.unsigned(code);
  replicaCodec.write(writer, message.from);
  receiver.write(writer, message.to);
  termCodec.write(writer, message.term);
  (fields as FieldCodec<object>).write(writer, message);
  return writer.handOver();
}

/**
 * The optional fields of each message type. The field reader omits absent fields, but the message types
 * require the properties to exist, so `decodeMessage` sets them to undefined.
 */
const ABSENT: { readonly [T in TypeOf]?: readonly string[] } = {
  appendResponse: ['matchOffset', 'rejection'],
  snapshotResponse: ['nextPosition'],
  leaderHint: ['leader'],
};
const NONE: readonly string[] = [];

/** Entries must start where `previous` ends, and their terms must not exceed the leader's. */
function checkAppend({ term, previous, entries }: AppendRequest): void {
  const [first] = entries;
  const last = entries.at(-1);
  if (first === undefined || last === undefined) return;
  if (first.baseOffset !== previous.endOffset || first.term < previous.term || last.term > term) {
    throw new MalformedRecord('has entries that do not follow the previous position');
  }
}

/**
 * Decodes a Raft message. Payloads and snapshot pieces in the result can be views into `bytes`. Fails with
 * CORRUPT_MESSAGE or UNSUPPORTED_VERSION.
 */
export function decodeMessage(
  bytes: Uint8Array,
): { readonly ok: true; readonly message: RaftMessage } | Failure {
  const reader = new FieldReader(bytes);
  try {
    const version = reader.unsigned();
    const type = typeByCode.get(reader.unsigned());
    if (version !== MESSAGE_VERSION || type === undefined) {
      return failure('UNSUPPORTED_VERSION', 'The message comes from an incompatible version of Tidemark.');
    }
    const from = replicaCodec.read(reader);
    const to = receiver.read(reader);
    const term = termCodec.read(reader);
    const fields = (schemas[type].fields as FieldCodec<object>).read(reader);
    if (reader.left > 0) throw new MalformedRecord(`has ${reader.left} unexpected bytes at its end`);
    // Fill the object in place: this runs for every message.
    const message = fields as Record<string, unknown>;
    for (const name of ABSENT[type] ?? NONE) message[name] ??= undefined;
    message['type'] = type;
    message['from'] = from;
    message['to'] = to;
    message['term'] = term;
    const decoded = message as unknown as RaftMessage;
    if (decoded.type === 'append') checkAppend(decoded);
    return { ok: true, message: decoded };
  } catch (error) {
    if (error instanceof MalformedRecord) return failure('CORRUPT_MESSAGE', `A message ${error.message}.`);
    throw error;
  }
}
