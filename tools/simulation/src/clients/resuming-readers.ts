// Clients of ReadRecords and ConsumeRecords that follow the comments of the protos. Each `open` resumes, and
// the messages of earlier streams are ignored from then on.

import type { CallStream } from '@tidemark/client/internal';
import { decodeUtf8, type TidemarkError } from '@tidemark/core';
import { errorFromStatus, recordService, type CallDefinition } from '@tidemark/grpc';
import type {
  AttemptReport,
  ConsumeJoin,
  ConsumeRecordsRequest,
  ConsumeRecordsResponseOutput,
  ConsumerPartitionOutput,
  ReadRecordsRequest,
  ReadRecordsResponseOutput,
  ReceivedRecordOutput,
} from '@tidemark/messages';
import type { ClientProcess } from './client-process.ts';

const idKey = (id: Uint8Array): string => id.join();

abstract class ResumingStream<
  Request,
  Response extends ConsumeRecordsResponseOutput | ReadRecordsResponseOutput,
> {
  readonly responses: Response[] = [];
  /** How each stream has ended, in the order of the streams. It is undefined for an open one. */
  readonly ends: (TidemarkError | 'OK' | undefined)[] = [];
  token: Uint8Array = new Uint8Array(0);
  onResponse: (response: Response) => void = () => undefined;
  process: ClientProcess;
  heardMs = 0;
  protected stream: CallStream<Request, Response> | undefined;

  constructor(process: ClientProcess) {
    this.process = process;
  }

  get end(): TidemarkError | 'OK' | undefined {
    return this.ends.at(-1);
  }

  get records(): readonly ReceivedRecordOutput[] {
    return this.responses.flatMap(({ records }) => records?.records ?? []);
  }

  get values(): readonly string[] {
    return this.records.map(({ value }) => (value === undefined ? '' : decodeUtf8(value)));
  }

  /** Returns the contents of all responses of one kind. */
  told<Kind extends keyof Response>(kind: Kind): NonNullable<Response[Kind]>[] {
    return this.responses.flatMap((response) => (response[kind] ? [response[kind]] : []));
  }

  cancel(): void {
    this.stream?.cancel();
    this.stream = undefined;
  }

  protected abstract receive(response: Response): void;

  protected call(address: string, method: CallDefinition<Request, Response>, first: Request): this {
    const { clock, options } = this.process;
    const stream = (this.stream = options.transport!(address).stream(method));
    const index = this.ends.push(undefined) - 1;
    this.heardMs = clock.monotonicMs();
    stream.on('error', (cause) => (this.ends[index] = errorFromStatus(cause, address)));
    stream.on('end', () => (this.ends[index] = 'OK'));
    stream.on('data', (response) => {
      if (this.stream !== stream) return;
      this.heardMs = clock.monotonicMs();
      this.responses.push(response);
      this.receive(response);
      this.onResponse(response);
    });
    stream.write(first);
    return this;
  }
}

export class ResumingReader extends ResumingStream<ReadRecordsRequest, ReadRecordsResponseOutput> {
  readonly #request: ReadRecordsRequest;

  constructor(process: ClientProcess, request: ReadRecordsRequest) {
    super(process);
    this.#request = request;
  }

  open(address: string, changes: ReadRecordsRequest = {}): this {
    return this.call(address, recordService.ReadRecords, {
      ...this.#request,
      resumeToken: this.token,
      ...changes,
    });
  }

  protected receive({ resumeToken }: ReadRecordsResponseOutput): void {
    if (resumeToken.length > 0) this.token = resumeToken;
  }
}

export interface Delivered {
  readonly deliveryId: Uint8Array;
  readonly records: readonly ReceivedRecordOutput[];
}

export class ResumingConsumer extends ResumingStream<ConsumeRecordsRequest, ConsumeRecordsResponseOutput> {
  readonly #join: ConsumeJoin;
  /** By the ID of a record or a message. */
  readonly #held = new Map<string, Delivered>();
  readonly #processed = new Map<string, Delivered>();
  /** Whether the consumer holds and acknowledges messages instead of records. */
  usesMessageIds = false;
  /** Says which records the consumer keeps after a recall. By default, it ignores recalls. */
  hasBegun: (record: ReceivedRecordOutput) => boolean = () => true;
  onReleased: (record: ReceivedRecordOutput) => void = () => undefined;
  #paused: ConsumerPartitionOutput[] = [];
  #isLeaving = false;

  constructor(process: ClientProcess, join: ConsumeJoin) {
    super(process);
    this.#join = join;
  }

  /** The records that are not processed yet. */
  get held(): readonly ReceivedRecordOutput[] {
    return [...this.#held.values()].flatMap(({ records }) => records);
  }

  /** The records whose acknowledgements have no response yet. */
  get processed(): readonly ReceivedRecordOutput[] {
    return [...this.#processed.values()].flatMap(({ records }) => records);
  }

  open(address: string, changes: ConsumeJoin = {}): this {
    const heldDeliveryIds = [...this.#held.values()].map(({ deliveryId }) => deliveryId);
    const processedDeliveryIds = [...this.#processed.values()].map(({ deliveryId }) => deliveryId);
    const join = {
      paused: this.#paused,
      ...this.#join,
      resumeToken: this.token,
      streamNumber: this.ends.length,
      heldDeliveryIds,
      processedDeliveryIds,
      ...changes,
    };
    this.#isLeaving = false;
    return this.call(address, recordService.ConsumeRecords, { join });
  }

  /** Acknowledges records or whole messages. IDs that the client has lost meanwhile are skipped. */
  acknowledge(finished: readonly Pick<Delivered, 'deliveryId'>[] = [...this.#held.values()]): void {
    const held = finished.flatMap(({ deliveryId }) => this.#held.get(idKey(deliveryId)) ?? []);
    for (const each of held) {
      this.#held.delete(idKey(each.deliveryId));
      this.#processed.set(idKey(each.deliveryId), each);
    }
    if (held.length > 0)
      this.#send({ acknowledge: { deliveryIds: held.map(({ deliveryId }) => deliveryId) } });
  }

  pause(partitions: ConsumerPartitionOutput[]): void {
    this.#paused = partitions;
    this.#send({ pause: { partitions } });
  }

  report(attempt: AttemptReport): void {
    this.#send({ attempt });
  }

  #send(request: ConsumeRecordsRequest): void {
    if (this.end === undefined && !this.#isLeaving) this.stream?.write(request);
  }

  /** Releases the records after the last one that has begun. They must be held by their own IDs. */
  #release({ topic, partition }: ConsumerPartitionOutput): void {
    const isOwn = (record: ReceivedRecordOutput): boolean =>
      record.topic === topic && record.partition === partition;
    const held = this.held.filter(isOwn).sort((one, other) => one.offset - other.offset);
    const begun = [...held.filter(this.hasBegun), ...this.processed.filter(isOwn)];
    const lastOffset = Math.max(...begun.map(({ offset }) => offset));
    const released = held.filter(({ offset }) => offset > lastOffset);
    if (released.length === 0) return;
    for (const record of released) {
      this.#held.delete(idKey(record.deliveryId));
      this.onReleased(record);
    }
    this.#send({ release: { deliveryIds: [released[0]!.deliveryId] } });
  }

  /** Returns what the consumer acknowledges separately. */
  partsOf(message: Delivered): readonly Delivered[] {
    if (this.usesMessageIds) return [message];
    return message.records.map((record) => ({ deliveryId: record.deliveryId, records: [record] }));
  }

  leave(): void {
    if (!this.#isLeaving) this.stream?.end();
    this.#isLeaving = true;
  }

  protected receive({
    joined,
    records,
    acknowledged,
    lost,
    revoked,
    recalled,
  }: ConsumeRecordsResponseOutput): void {
    for (const each of recalled?.partitions ?? []) this.#release(each);
    this.token = joined?.resumeToken ?? this.token;
    for (const each of records ? this.partsOf(records) : []) this.#held.set(idKey(each.deliveryId), each);
    for (const id of (acknowledged ?? lost)?.deliveryIds ?? []) {
      this.#processed.delete(idKey(id));
      this.#held.delete(idKey(id));
    }
    const isRevoked = (record: ReceivedRecordOutput): boolean =>
      revoked!.positions.some(
        ({ topic, partition }) => record.topic === topic && record.partition === partition,
      );
    if (revoked)
      for (const [key, each] of this.#held) if (each.records.every(isRevoked)) this.#held.delete(key);
  }
}
