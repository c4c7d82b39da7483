// Producers and consumers of a simulated cluster, each for one partition. With acks=all, a producer is
// idempotent and behaves like the production client: the first batch of a producer id is sent alone, later
// ones are pipelined, and failed batches are resent in order once no batch is in flight. With acks=1 a
// producer is not idempotent and has one batch in flight. Every batch is retried until it is acknowledged.
// `isIdle` is true when no batch is waiting.

import {
  partitionName,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { compressionTypes, type CompressionType, RecordCursor } from '@tidemark/record';
import type { ProduceOutcome } from '@tidemark/replica';
import { simCodecs } from '../../ports/sim-codecs.ts';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { RecordHistory } from '../checkers/record-history.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import type { PartitionMetadata } from '../nodes/simulated-node.ts';
import { batchOf } from './record-batch.ts';

interface Batch {
  readonly values: readonly string[];
  readonly baseSequence: number;
  isTried: boolean;
}

export interface ClientLink {
  /**
   * One in this many requests is lost. The same rate applies to lost responses and to duplicated requests.
   */
  readonly trouble: number;
  readonly timeoutMs: number;
}

const MAX_IN_FLIGHT = 5;
const MAX_DELAY_MS = 3;
/** How many times in a row a batch may be out of sequence although all earlier ones are acknowledged. */
const MAX_GAPS = 30;
const decoder = new TextDecoder();

/** The partition's leader according to a random running node, and that node's view of the partition. */
export function leaderOf(
  world: SimWorld,
  topic: string,
  partition: number,
  prng: SimPrng,
): { readonly host: SimHost; readonly place: PartitionMetadata } | undefined {
  const up = world.hosts.filter(({ node, isPaused }) => node !== undefined && !isPaused);
  const requested = up[prng.below(Math.max(1, up.length))]?.node;
  const partitionState = requested?.partitionsOf(topic)[partition];
  const host = world.hosts.find(({ id }) => (id as number) === partitionState?.leader);
  return host === undefined || partitionState === undefined ? undefined : { host, place: partitionState };
}

export class RecordProducer {
  readonly #world: SimWorld;
  readonly #history: RecordHistory;
  readonly #prng: SimPrng;
  readonly #link: ClientLink;
  readonly #topic: string;
  readonly #partition: number;
  readonly #id: number;
  readonly #acks: 'leader' | 'all';
  readonly #batchRecords: number;
  readonly #compression: CompressionType;
  #waiting: Batch[] = [];
  #nextSequence = 0;
  /** The offset after the last acknowledged record. */
  #acknowledgedEnd = 0;
  #gaps = 0;
  #isBusy = false;
  /** Why the first waiting batch was not acknowledged in its last attempt. */
  #lastFailure = 'there was no leader';

  constructor(
    world: SimWorld,
    history: RecordHistory,
    options: {
      readonly topic: string;
      readonly partition: number;
      readonly id: number;
      readonly acks: 'leader' | 'all';
      readonly link: ClientLink;
      readonly batchRecords: number;
      readonly compresses: boolean;
    },
    prng: SimPrng,
  ) {
    this.#world = world;
    this.#history = history;
    this.#prng = prng;
    this.#link = options.link;
    this.#topic = options.topic;
    this.#partition = options.partition;
    this.#id = options.id;
    this.#acks = options.acks;
    this.#batchRecords = options.batchRecords;
    this.#compression = options.compresses ? prng.pick(compressionTypes) : 'none';
  }

  get isIdle(): boolean {
    return !this.#isBusy && this.#waiting.length === 0;
  }

  /** With acks=1, acknowledged records may be lost with the leader. */
  get #isPromised(): boolean {
    return this.#acks === 'all';
  }

  /**
   * Whether every leader knows the producer. As in Kafka, a replica that was filled after all of the
   * producer's records were deleted accepts any sequence, so a batch could overtake an earlier one that was
   * lost.
   */
  get #isKnown(): boolean {
    return this.#isPromised && this.#acknowledgedEnd > this.#history.deletingBefore(this.name);
  }

  get lastFailure(): string {
    return this.#lastFailure;
  }

  get name(): string {
    return partitionName(this.#topic, this.#partition);
  }

  /** Adds a batch of a few records. */
  produce(): void {
    if (this.#waiting.length > 20) return;
    const count = 1 + this.#prng.below(this.#batchRecords);
    const baseSequence = this.#nextSequence;
    const writer = `${this.#isPromised ? 'p' : 'w'}${this.#id}`;
    const values = Array.from({ length: count }, (_, at) => `${writer}:${baseSequence + at}`);
    this.#nextSequence += count;
    this.#waiting.push({ values, baseSequence, isTried: false });
    this.#history.sending(this.name, values, this.#isPromised);
    this.#pump();
  }

  #pump(): void {
    if (this.#isBusy || this.#waiting.length === 0) return;
    this.#isBusy = true;
    void this.#round().then((isWell) => {
      this.#isBusy = false;
      this.#world.clock.after(isWell ? 0 : 5 + this.#prng.below(40), () => this.#pump());
    });
  }

  /** Sends the batches that may be in flight together. Returns whether all of them were acknowledged. */
  async #round(): Promise<boolean> {
    // Resend failed batches without new ones, because a leader only remembers as many batches as may be in
    // flight.
    const again = this.#waiting.filter(({ isTried }) => isTried);
    const sent = (again.length > 0 ? again : this.#waiting).slice(0, this.#isKnown ? MAX_IN_FLIGHT : 1);
    const found = leaderOf(this.#world, this.#topic, this.#partition, this.#prng);
    if (found === undefined) {
      this.#lastFailure = 'there was no leader';
      return false;
    }
    for (const batch of sent) batch.isTried = true;
    const outcomes = await Promise.all(sent.map((batch, at) => this.#send(found, batch, at)));
    let isWell = true;
    for (const [at, outcome] of outcomes.entries()) {
      const batch = sent[at]!;
      if (outcome?.receipt === undefined) {
        if (at === 0) {
          this.#lastFailure = outcome?.failure?.message ?? 'no response in time';
          this.#evaluate(outcome, batch);
        }
        isWell = false;
        continue;
      }
      this.#acknowledgedEnd = outcome.receipt.baseOffset + batch.values.length;
      this.#gaps = 0;
      this.#world.work.records += batch.values.length;
      this.#world.work.batches++;
      this.#history.acknowledgedAt(this.name, batch.values[0]!, outcome.receipt.baseOffset);
      this.#waiting = this.#waiting.filter((each) => each !== batch);
    }
    return isWell;
  }

  /** All earlier batches are acknowledged, so the client cannot have caused a gap before the first one. */
  #evaluate(outcome: ProduceOutcome | undefined, batch: Batch): void {
    if (outcome?.failure?.error !== 'OUT_OF_ORDER_SEQUENCE_NUMBER') return;
    if (++this.#gaps < MAX_GAPS) return;
    this.#world.violations.report(
      'lost-write',
      `${this.name}: the leader reports a gap before ${batch.values[0]}, but all earlier batches are acknowledged`,
    );
  }

  #send(
    { host, place }: { readonly host: SimHost; readonly place: PartitionMetadata },
    batch: Batch,
    at: number,
  ): Promise<ProduceOutcome | undefined> {
    const { clock } = this.#world;
    const { trouble, timeoutMs } = this.#link;
    return new Promise((resolve) => {
      const deadlineTimer = clock.after(timeoutMs, () => resolve(undefined));
      const respond = (outcome: ProduceOutcome): void => {
        if (this.#prng.chance(trouble)) return;
        clock.after(this.#delay(), () => {
          deadlineTimer.cancel();
          resolve(outcome);
        });
      };
      const send = (delayMs: number): void => {
        clock.after(delayMs, () => this.#request(host, place, batch, respond));
      };
      // A connection preserves the order. Duplicates arrive at any time.
      if (!this.#prng.chance(trouble)) send(this.#delay() + at * MAX_DELAY_MS);
      if (this.#prng.chance(trouble)) send(this.#delay() * 20);
    });
  }

  #request(
    host: SimHost,
    partitionState: PartitionMetadata,
    batch: Batch,
    respond: (outcome: ProduceOutcome) => void,
  ): void {
    const { node, isPaused } = host;
    const producePath = node?.producePath;
    if (producePath === undefined || isPaused) return;
    const address = {
      topic: partitionState.topic as TopicName,
      topicId: partitionState.topicId as TopicId,
      partition: partitionState.partition as PartitionIndex,
    };
    const partitions = [
      { address, currentLeaderEpoch: partitionState.leaderEpoch as LeaderEpoch, bytes: this.#build(batch) },
    ];
    const { outcomes } = producePath.produce({
      acks: this.#acks,
      timeoutMs: this.#link.timeoutMs,
      partitions,
    });
    void outcomes.then(([outcome]) => {
      // Responses from a node that has ended are lost.
      if (host.node === node && outcome !== undefined) respond(outcome);
    });
  }

  #build({ values, baseSequence }: Batch): Uint8Array {
    const identity = this.#isPromised ? { producerId: this.#id, producerEpoch: 0, baseSequence } : {};
    return batchOf(values, { ...identity, compression: this.#compression });
  }

  #delay(): number {
    return (this.#prng.below(1_000) * MAX_DELAY_MS) / 1_000;
  }
}

/** Reads continuously from the leader, up to the high watermark. */
export class RecordConsumer {
  readonly #world: SimWorld;
  readonly #history: RecordHistory;
  readonly #topic: string;
  readonly #partition: number;
  readonly #prng: SimPrng;
  #position = 0;
  /** The highest leader epoch seen. A client does not return to the leader of an older epoch (KIP-320). */
  #leaderEpoch = -1;
  #isBusy = false;

  constructor(world: SimWorld, history: RecordHistory, topic: string, partition: number, prng: SimPrng) {
    this.#world = world;
    this.#history = history;
    this.#topic = topic;
    this.#partition = partition;
    this.#prng = prng;
  }

  /** All records below this offset have been read. */
  get position(): number {
    return this.#position;
  }

  poll(): void {
    if (this.#isBusy) return;
    const found = leaderOf(this.#world, this.#topic, this.#partition, this.#prng);
    const { node } = found?.host ?? {};
    const replicas = node?.replicas;
    if (found === undefined || replicas === undefined || found.host.isPaused) return;
    const { host, place } = found;
    if (place.leaderEpoch < this.#leaderEpoch) return;
    this.#leaderEpoch = place.leaderEpoch;
    this.#isBusy = true;
    const deadlineTimer = this.#world.clock.after(500, () => {
      this.#isBusy = false;
    });
    const position = this.#position;
    const { response } = replicas.fetch({
      maxWaitMs: 100,
      minBytes: 1,
      maxBytes: 4096,
      partitions: [
        {
          address: {
            topic: place.topic as TopicName,
            topicId: place.topicId as TopicId,
            partition: place.partition as PartitionIndex,
          },
          currentLeaderEpoch: place.leaderEpoch as LeaderEpoch,
          fetchOffset: position as Offset,
          maxBytes: 4096,
        },
      ],
    });
    void response.then((fetched) => {
      deadlineTimer.cancel();
      this.#isBusy = false;
      if (!('outcomes' in fetched)) return;
      const outcome = fetched.outcomes[0];
      if (host.node !== node || outcome === undefined || this.#position !== position) return;
      if (outcome.failure?.error === 'OFFSET_OUT_OF_RANGE') {
        this.#world.violations.report(
          'precommitted-read',
          `${partitionName(this.#topic, this.#partition)}: the position ${position} is out of range: ${outcome.failure.message}`,
        );
      }
      if (outcome.failure === undefined) this.#took(outcome.parts);
    });
  }

  #took(parts: readonly Uint8Array[]): void {
    const name = partitionName(this.#topic, this.#partition);
    const { values, baseOffset, gapAt } = readRecordValues(parts);
    if (values.length === 0) return;
    if (gapAt !== undefined) {
      this.#world.violations.report(
        'offset-gap',
        `${name}: a read from ${baseOffset} skipped offset ${gapAt}`,
      );
    }
    if (baseOffset > this.#position) {
      this.#world.violations.report(
        'poll-skip',
        `${name}: requested offset ${this.#position}, but got ${baseOffset}`,
      );
    }
    const known = Math.max(0, this.#position - baseOffset);
    this.#history.polled(name, this.#position, values.slice(known));
    this.#position = baseOffset + values.length;
  }
}

/** The records of whole batches, in order. `gapAt` is the first missing offset before a later record. */
export function readRecordValues(parts: readonly Uint8Array[]): {
  readonly baseOffset: number;
  readonly values: readonly string[];
  readonly gapAt: number | undefined;
} {
  let gapAt: number | undefined;
  const values: string[] = [];
  let baseOffset = -1;
  for (const part of parts) {
    const cursor = new RecordCursor({ codecs: simCodecs });
    cursor.load(part);
    while (cursor.next()) {
      if (baseOffset < 0) baseOffset = cursor.offset;
      const expected = baseOffset + values.length;
      if (cursor.offset !== expected) gapAt ??= expected;
      values.push(decoder.decode(cursor.value() ?? undefined));
    }
  }
  return { baseOffset: Math.max(0, baseOffset), values, gapAt };
}
