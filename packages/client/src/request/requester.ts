// Sends requests over topics and waits for their replies. The replies to all requesters share a topic. Each requester reads one of its partitions and
// ignores the replies to others.
import { Buffer } from 'node:buffer';
import { TidemarkError, type Clock, type Timer, qualifiedName } from '@tidemark/core';
import { Admin } from '../admin/admin.ts';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import { Consumer, type Assignment } from '../consumer/consumer.ts';
import { newMemberId } from '../group/member-identity.ts';
import { recordHeaders, type ProducerRecord } from '../producer/producer-record.ts';
import { Producer, type ProducerOptions } from '../producer/producer.ts';
import { ISOLATING_BUFFER_BYTES } from '../producer/records-awaiting-share.ts';
import type { Bytes, Deserializer } from '../serializers.ts';
import { requireClientProperties } from '../settings/client-properties.ts';
import { sharedOptions, clockOf, type ClientOptions } from '../settings/client-settings.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import { CORRELATION_ID, requestHeaders } from './request-headers.ts';

export interface RequesterOptions<K = Bytes, V = Bytes, R = Uint8Array>
  extends ClientOptions, Pick<ProducerOptions<K, V>, 'keySerializer' | 'valueSerializer'> {
  /** The topic for replies, created if it does not exist. Default: `replies`. Give it more partitions if there are many requesters. */
  readonly replyTopic?: string | undefined;
  /** Default: raw bytes. */
  readonly replyDeserializer?: Deserializer<R> | undefined;
  /** Receives errors while reading replies. The requests that wait fail with them, too. Default: ignored. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

export interface RequestOptions {
  /** How long to wait for the reply, in ms. Default: 30 s. */
  readonly timeoutMs?: number | undefined;
}

interface Pending<R> {
  readonly resolve: (reply: ConsumerRecord<Uint8Array, R>) => void;
  readonly reject: (error: TidemarkError) => void;
  readonly timer: Timer;
}

const requestOptions = createPropertyCheck<RequestOptions>({ timeoutMs: true });

const TIMEOUT_MS = 30_000;
/** Requests have timed out long before. */
const RETENTION_MS = 3_600_000;

/**
 * Sends requests as records and waits for their replies, which workers send with `Consumer.reply` or `ShareConsumer.reply`.
 *
 * @example
 * await using requester = new Requester({ brokers: ['localhost:9290'], replyDeserializer: stringDeserializer });
 * const reply = await requester.request({ topic: 'quotes', value: 'tea' }, { timeoutMs: 5000 });
 */
export class Requester<K = Bytes, V = Bytes, R = Uint8Array> {
  readonly #options: RequesterOptions<K, V, R>;
  readonly #clock: Clock;
  readonly #topic: string;
  readonly #id: string;
  readonly #producer: Producer<K, V>;
  readonly #consumer: Consumer<Uint8Array, R>;
  readonly #pending = new Map<string, Pending<R>>();
  /** Resolves with the partition for the replies. */
  #partition: Promise<number> | undefined;
  /** Set while the topic for replies is created and checked. */
  #admin: Admin | undefined;
  #closing: Promise<void> | undefined;

  /** Does not connect yet. Throws INVALID_CONFIG. */
  constructor(options: RequesterOptions<K, V, R>) {
    requireClientProperties(options);
    const { replyTopic = 'replies', replyDeserializer, keySerializer, valueSerializer } = options;
    const shared = sharedOptions(options);
    this.#options = options;
    this.#clock = clockOf(options);
    this.#topic = replyTopic;
    this.#id = newMemberId(options.random ?? Math.random);
    const config = { ...shared.config, 'linger.ms': 0, 'buffer.memory': ISOLATING_BUFFER_BYTES };
    this.#producer = new Producer<K, V>({
      ...shared,
      config,
      keySerializer,
      valueSerializer,
      isolatesTopics: true,
    });
    const reader = { valueDeserializer: replyDeserializer, readerId: this.#id };
    this.#consumer = new Consumer<Uint8Array, R>({ ...shared, ...reader });
  }

  /**
   * Writes the record and resolves with the first reply. Rejects with REQUEST_TIMED_OUT if there is none in time. A record that is not stored by then is
   * not sent again. Workers of share groups with
   * `share.expiration.enable` do not get the request after that. Rejects with the cause if replies cannot be read, for example without permission
   * or because their topic was deleted. The next request tries again. Also rejects with the errors of `Producer.send`.
   */
  async request(
    record: ProducerRecord<K, V>,
    options: RequestOptions = {},
  ): Promise<ConsumerRecord<Uint8Array, R>> {
    requireKnownProperties('request', requestOptions, options);
    const { timeoutMs = TIMEOUT_MS } = options;
    if (this.#closing !== undefined) throw closed();
    const id = newMemberId(this.#options.random ?? Math.random);
    const expiresAtMs = Math.ceil(this.#clock.wallMs() + timeoutMs);
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    return new Promise((resolve, reject) => {
      const late = (): void => {
        const text = `${record.topic}: the request got no reply within ${timeoutMs} ms`;
        this.#settle(id)?.reject(new TidemarkError('REQUEST_TIMED_OUT', text));
      };
      const timer = this.#clock.setTimer(Math.max(0, timeoutMs), late);
      this.#pending.set(id, { resolve, reject, timer });
      this.#send(record, id, expiresAtMs, deadlineMs).catch((error: unknown) =>
        this.#settle(id)?.reject(error as TidemarkError),
      );
    });
  }

  /** Rejects waiting and later requests with NETWORK_EXCEPTION, and closes the connections. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Calls `close` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(): Promise<void> {
    for (const id of [...this.#pending.keys()]) this.#settle(id)?.reject(closed());
    // No caller waits for the requests that are not stored yet.
    await Promise.all([this.#producer.close({ timeoutMs: 0 }), this.#consumer.close(), this.#admin?.close()]);
  }

  async #send(
    record: ProducerRecord<K, V>,
    id: string,
    expiresAtMs: number,
    deadlineMs: number,
  ): Promise<void> {
    const partition = await (this.#partition ??= this.#listen());
    // The request has timed out in the meantime, or the requester was closed.
    if (!this.#pending.has(id)) return;
    const headers = requestHeaders({
      topic: qualifiedName(this.#options.namespace, this.#topic),
      partition,
      correlationId: Buffer.from(id),
      requesterId: this.#id,
      expiresAtMs,
    });
    await this.#producer.sendUntil(
      { ...record, headers: [...recordHeaders(record.headers), ...headers] },
      deadlineMs,
    );
  }

  #settle(id: string): Pending<R> | undefined {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    pending?.timer.cancel();
    return pending;
  }

  /** Begins to read a partition of the topic for replies at its end. */
  async #listen(): Promise<number> {
    try {
      const start = await this.#findStart();
      this.#consumer.assign([start]);
      void this.#read();
      return start.partition;
    } catch (error) {
      // The next request tries again.
      this.#partition = undefined;
      throw error;
    }
  }

  async #findStart(): Promise<Assignment> {
    const admin = new Admin(sharedOptions(this.#options));
    this.#admin = admin;
    try {
      const configs = { 'retention.ms': `${RETENTION_MS}` };
      await admin.topics.create({ name: this.#topic, configs }).catch((error: unknown) => {
        // An operator may have created it, and this client may not be allowed to.
        const known = error instanceof TidemarkError ? error.error : '';
        if (known !== 'TOPIC_ALREADY_EXISTS' && !known.endsWith('AUTHORIZATION_FAILED')) throw error;
      });
      const topic = this.#topic;
      const { partitions } = await admin.topics.describe(topic);
      const partition = Math.floor((this.#options.random ?? Math.random)() * partitions.length);
      const [end] = await admin.topics.listOffsets([{ topic, partition, spec: 'end' }]);
      const { offset } = end!;
      // Reads nothing, but needs the permission to read. Without it, a worker would carry out a request whose reply cannot arrive.
      await admin.topics.searchRecords({
        topic,
        partition,
        fromOffset: offset,
        endOffset: offset,
        selectors: [],
      });
      return { topic, partition, position: offset };
    } finally {
      this.#admin = undefined;
      await admin.close();
    }
  }

  async #read(): Promise<void> {
    try {
      for await (const reply of this.#consumer.records()) {
        const id = reply.headers.findLast(({ key }) => key === CORRELATION_ID)?.value;
        if (id != null) this.#settle(Buffer.from(id).toString())?.resolve(reply);
      }
    } catch (thrown) {
      if (this.#closing !== undefined) return;
      // The consumer retries transient errors. It reports the others only once, so the next request starts anew.
      this.#consumer.assign([]);
      this.#partition = undefined;
      const cause = TidemarkError.wrap(thrown);
      const text = `the reply cannot be read, but the request may have been carried out: ${cause.detail}`;
      const error = new TidemarkError(cause.error, text, { cause });
      for (const id of [...this.#pending.keys()]) this.#settle(id)?.reject(error);
      this.#options.onError?.(thrown);
    }
  }
}

const closed = (): TidemarkError => new TidemarkError('NETWORK_EXCEPTION', 'the requester is closed');
