// Follows `unroutable.topic.name` from a topic, to find out before an append whether a record would be stored
// at the end of the chain.

import { MAX_UNROUTABLE_HOPS, UNROUTABLE_POLICY_CONFIG, UNROUTABLE_TOPIC_CONFIG } from '@tidemark/config';
import type { MetadataImage, TopicImage } from '@tidemark/controller';
import { failure, isFailure, type Failure, type TopicId, type TopicName } from '@tidemark/core';
import type { RecordCursor } from '@tidemark/record';
import { MAX_SCHEDULED_BYTES } from '@tidemark/schedule';
import type { TopicSettings } from '../topic-settings.ts';
import type { WriteCheck } from './write-intent.ts';

export interface ChainContext {
  readonly image: MetadataImage;
  readonly settings: (topic: TopicName) => TopicSettings;
  /** All bindings of the topic. Undefined if it has none. */
  readonly route: (topicId: TopicId) => { matches(cursor: RecordCursor): boolean } | undefined;
  readonly checkWrite: WriteCheck;
}

/**
 * Maximum size of a forwarded record's key, value and headers. It leaves space for their lengths, and for the
 * header that names the origin.
 */
const MAX_FORWARDED_BYTES = MAX_SCHEDULED_BYTES - 1_024 * 1_024;

/**
 * One topic in a chain of `unroutable.topic.name` settings. It caches metadata, so it is valid for only one
 * event loop turn. Its error messages are clauses that the caller appends to "no binding matches the record,
 * and".
 */
export class ChainLink {
  readonly topic: TopicImage;
  readonly #context: ChainContext;
  readonly #settings: TopicSettings;
  readonly #route: ReturnType<ChainContext['route']>;
  readonly #hops: number;
  #next: ChainLink | Failure | undefined;

  constructor(context: ChainContext, topic: TopicImage, settings: TopicSettings, hops = 0) {
    this.topic = topic;
    this.#context = context;
    this.#settings = settings;
    this.#route = context.route(topic.id);
    this.#hops = hops;
  }

  /**
   * Undefined if this topic stores the record. Otherwise the topic to forward it to, or why the chain does
   * not take it.
   */
  decide(cursor: RecordCursor): TopicImage | Failure | undefined {
    const { unroutable, requiresKeys } = this.#settings;
    // A tombstone must delete the earlier records of its key, whatever the bindings are now.
    const isTombstone = requiresKeys && cursor.valueLength < 0;
    if (unroutable === 'keep' || isTombstone || this.#route?.matches(cursor) === true) return undefined;
    const next = (this.#next ??= this.#findNext());
    if (isFailure(next)) return next;
    const outcome = next.#validate(cursor) ?? next.decide(cursor);
    return isFailure(outcome) ? outcome : next.topic;
  }

  #validate(cursor: RecordCursor): Failure | undefined {
    const { requiresKeys, maxBatchBytes } = this.#settings;
    const { name } = this.topic;
    if (requiresKeys && cursor.keyLength < 0)
      return invalid(`topic ${name} for unroutable records is compacted: set a key`);
    const size = { bytes: Math.max(0, cursor.keyLength) + Math.max(0, cursor.valueLength) };
    cursor.visitHeaders(size, (sum, _bytes, _keyAt, keyLength, _valueAt, valueLength) => {
      sum.bytes += keyLength + Math.max(0, valueLength);
    });
    if (size.bytes > MAX_FORWARDED_BYTES)
      return invalid(`a forwarded record has at most ${MAX_FORWARDED_BYTES} bytes: send a smaller one`);
    if (size.bytes <= maxBatchBytes) return undefined;
    return invalid(
      `topic ${name} for unroutable records takes at most ${maxBatchBytes} bytes without compression: raise its max.message.bytes`,
    );
  }

  #findNext(): ChainLink | Failure {
    const { image, settings, checkWrite } = this.#context;
    const { id, name, configs } = this.topic;
    if (this.#settings.unroutable === 'reject')
      return invalid(
        `${name} has ${UNROUTABLE_POLICY_CONFIG}=reject: add a binding, or correct the routing key`,
      );
    if (this.#hops === MAX_UNROUTABLE_HOPS)
      return invalid(
        `a record is forwarded at most ${MAX_UNROUTABLE_HOPS} times: remove ${UNROUTABLE_TOPIC_CONFIG} from ${name}`,
      );
    const targetName = configs.get(UNROUTABLE_TOPIC_CONFIG) ?? '';
    const [target, chosen] = [image.topicByName(targetName), image.unroutableTarget(id)];
    const subject = `topic ${targetName} for unroutable records`;
    if (target === undefined) return invalid(`${subject} does not exist: create it`);
    if (chosen?.targetId !== target.id)
      return invalid(
        `${subject} was created again by another user: set ${UNROUTABLE_TOPIC_CONFIG} of ${name} again`,
      );
    const blocked = checkWrite({ topicId: target.id, owner: chosen.owner, source: name });
    // Ignore throttling of the user who configured the forwarding, because the records count against the
    // quota of their producer.
    if (blocked === undefined || blocked.type === 'throttled')
      return new ChainLink(this.#context, target, settings(target.name), this.#hops + 1);
    const message = `${subject} cannot be used: ${blocked.error.message}`;
    return blocked.type === 'rejected' ? invalid(message) : failure('REPLICA_NOT_AVAILABLE', message);
  }
}

const invalid = (message: string): Failure => failure('INVALID_RECORD', message);
