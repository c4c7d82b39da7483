// Sends replies to requests. Created with the first reply, because most consumers send none.
import { partitionName, TidemarkError, localName } from '@tidemark/core';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import { recordHeaders, type HeadersInput } from '../producer/producer-record.ts';
import { Producer } from '../producer/producer.ts';
import type { Bytes } from '../serializers.ts';
import { clockOf, sharedOptions, type ClientOptions } from '../settings/client-settings.ts';
import { CORRELATION_ID, replyAddress, type ReplyAddress } from './request-headers.ts';
import { RequesterLiveness } from './requester-liveness.ts';

export interface ReplyOptions {
  readonly headers?: HeadersInput | undefined;
}

type Requested = Pick<ConsumerRecord<unknown, unknown>, 'headers' | 'topic' | 'partition' | 'offset'>;

export class ReplySender {
  readonly #options: ClientOptions;
  readonly #requesters: RequesterLiveness;
  #producer: Producer | undefined;

  constructor(options: ClientOptions, calls: LeaderCalls) {
    this.#options = options;
    this.#requesters = new RequesterLiveness(clockOf(options), calls);
  }

  /** See `Consumer.reply`. */
  async send(to: Requested, value: Bytes | null, { headers }: ReplyOptions): Promise<boolean> {
    const address = addressOf(to, this.#options.namespace);
    requireBytes(value);
    if (this.#isLate(address)) return false;
    // Checks meanwhile, so that the reply does not wait for the response.
    const isGone = this.#requesters.isGone(address);
    const { topic, partition, correlationId } = address;
    this.#producer ??= new Producer({ ...sharedOptions(this.#options), config: this.#config() });
    const own = recordHeaders(headers);
    await this.#producer.send({
      topic,
      partition,
      value,
      headers: [...own, { key: CORRELATION_ID, value: correlationId }],
    });
    return !(await isGone);
  }

  /** See `Consumer.isAwaited`. */
  async areAwaited(by: Requested): Promise<boolean> {
    const address = addressOf(by, this.#options.namespace);
    return !this.#isLate(address) && !(await this.#requesters.isGone(address));
  }

  async close(timeoutMs: number): Promise<void> {
    await this.#producer?.close({ timeoutMs });
  }

  #isLate({ expiresAtMs = Infinity }: ReplyAddress): boolean {
    return clockOf(this.#options).wallMs() >= expiresAtMs;
  }

  #config(): ClientOptions['config'] {
    return { ...sharedOptions(this.#options).config, 'linger.ms': 0 } as ClientOptions['config'];
  }
}

/** JavaScript callers may pass anything. The producer's error would recommend a serializer, which consumers do not have. */
function requireBytes(value: unknown): void {
  if (value === undefined || value === null || typeof value === 'string' || ArrayBuffer.isView(value)) return;
  const text = `the reply is of type ${typeof value}; pass text or bytes, for example JSON.stringify(value)`;
  throw new TidemarkError('INVALID_RECORD', text);
}

function addressOf(
  { headers, topic, partition, offset }: Requested,
  namespace: string | undefined,
): ReplyAddress {
  const address = replyAddress(headers);
  const replyTopic = address && localName(namespace, address.topic);
  if (address !== undefined && replyTopic !== undefined) return { ...address, topic: replyTopic };
  const name = `${partitionName(topic, partition)}@${offset}`;
  if (address !== undefined) {
    throw new TidemarkError(
      'TOPIC_AUTHORIZATION_FAILED',
      `${name} expects its reply in ${address.topic}, which is outside of namespace ${namespace}`,
    );
  }
  throw new TidemarkError('INVALID_REQUEST', `${name} is not a request: it has no header for replies`);
}
