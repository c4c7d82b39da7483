// Compares the clients' requests and responses with the final state of the cluster. Topic names are used only
// once, so each one identifies a command. An acknowledged command must have been applied exactly once, and a
// definitely rejected one never. Both are allowed for unknown outcomes.

import { isInternalTopic } from '@tidemark/core';
import { TIERED_TOPIC, UNCLEAN_TOPIC } from '../../tiering/tiering-options.ts';
import { isCleanupTopic } from '../loads/cleanup-load.ts';
import type { ImageView } from '../nodes/simulated-node.ts';
import { RECORD_TOPIC } from './replica-checks.ts';
import { EXPIRING_TABLE_TOPIC, TABLE_TOPIC } from './table-checks.ts';
import type { ReportViolation } from './violations.ts';

/** `unknown` includes commands in progress. */
export type KnownTopicState = 'acknowledged' | 'refused' | 'unknown';

/** The outcome of a command as far as its client knows. `why` is the error for messages. */
export interface CommandOutcome {
  readonly known: KnownTopicState;
  readonly why: string;
}

interface Attempt {
  readonly value: string;
  outcome: CommandOutcome;
}

interface Topic {
  readonly name: string;
  created: CommandOutcome;
  id: string | undefined;
  deleted: CommandOutcome | undefined;
  readonly values: Attempt[];
}

/** Prefix of the topics that production clients create and recreate. */
export const CLIENT_TOPIC_PREFIX = 'orders-';
/** Prefix of the topics of the copy job. */
export const COPY_TOPIC_PREFIX = 'copies-';
/** Prefix of the topics of the share group. */
export const JOB_TOPIC_PREFIX = 'jobs-';
export const JOB_TOPIC = `${JOB_TOPIC_PREFIX}all`;
export const JOB_GROUP = 'workers';

/** Prefix of the topics with scheduled records. */
export const SCHEDULE_TOPIC_PREFIX = 'later-';

/** Whether production clients use the topic. */
export const isClientTopic = (name: string): boolean =>
  [CLIENT_TOPIC_PREFIX, COPY_TOPIC_PREFIX, JOB_TOPIC_PREFIX, SCHEDULE_TOPIC_PREFIX].some((prefix) =>
    name.startsWith(prefix),
  );

const PENDING: CommandOutcome = { known: 'unknown', why: 'no answer' };

export class ClientHistory {
  readonly #report: ReportViolation;
  readonly #topics = new Map<string, Topic>();
  /** Acknowledged topics without a deletion request. Clients may use these. */
  readonly #living: string[] = [];
  acknowledged = 0;
  refused = 0;
  unknown = 0;
  reads = 0;

  constructor(report: ReportViolation) {
    this.#report = report;
  }

  get living(): readonly string[] {
    return this.#living;
  }

  /** A topic that a read must return if it is requested now. Undefined if there is none. */
  get newestAcknowledged(): string | undefined {
    return this.#living.at(-1);
  }

  creating(name: string): void {
    this.#topics.set(name, { name, created: PENDING, id: undefined, deleted: undefined, values: [] });
  }

  created(name: string, outcome: CommandOutcome, id?: string): void {
    const topic = this.#topics.get(name)!;
    topic.created = outcome;
    topic.id = id;
    this.#count(outcome);
    if (outcome.known === 'acknowledged') this.#living.push(name);
  }

  deleting(name: string): void {
    this.#topics.get(name)!.deleted = PENDING;
    this.#living.splice(this.#living.indexOf(name), 1);
  }

  deleted(name: string, outcome: CommandOutcome): void {
    this.#topics.get(name)!.deleted = outcome;
    this.#count(outcome);
  }

  isDeleting(name: string): boolean {
    return this.#topics.get(name)!.deleted !== undefined;
  }

  setting(name: string, value: string): Attempt {
    const attempt: Attempt = { value, outcome: PENDING };
    this.#topics.get(name)!.values.push(attempt);
    return attempt;
  }

  set(attempt: Attempt, outcome: CommandOutcome): void {
    attempt.outcome = outcome;
    this.#count(outcome);
  }

  /** `requestedWith`: the value of `newestAcknowledged` when the read was requested. */
  read(node: string, image: ImageView, requestedWith: string | undefined): void {
    this.reads++;
    if (requestedWith === undefined || this.isDeleting(requestedWith)) return;
    if (image.topic(requestedWith) === undefined) {
      this.#report(
        'linearizable-read',
        `${node} returned a read without ${requestedWith}, which was already acknowledged`,
      );
    }
  }

  /** Checks the final state of the cluster, after it has become idle. */
  check(image: ImageView): void {
    for (const topic of this.#topics.values()) this.#checkTopic(topic, image);
    for (const name of image.topicNames()) {
      const isOfLoad =
        [RECORD_TOPIC, TABLE_TOPIC, EXPIRING_TABLE_TOPIC, TIERED_TOPIC, UNCLEAN_TOPIC].includes(name) ||
        isCleanupTopic(name) ||
        isClientTopic(name) ||
        isInternalTopic(name);
      if (!this.#topics.has(name) && !isOfLoad)
        this.#report('applied-twice', `topic ${name} exists, but no client has created it`);
    }
  }

  #checkTopic({ name, created, id, deleted, values }: Topic, image: ImageView): void {
    const found = image.topic(name);
    if (found === undefined) {
      if (created.known === 'acknowledged' && (deleted === undefined || deleted.known === 'refused')) {
        this.#report('acknowledged-command-lost', `topic ${name} was acknowledged but does not exist`);
      }
      return;
    }
    if (created.known === 'refused') {
      this.#report(
        'applied-twice',
        `the creation of topic ${name} was rejected (${created.why}), but it exists`,
      );
    }
    if (deleted?.known === 'acknowledged') {
      this.#report(
        'acknowledged-command-lost',
        `the deletion of topic ${name} was acknowledged, but it exists`,
      );
    }
    if (id !== undefined && found.id !== id) {
      this.#report('applied-twice', `topic ${name} was created with ID ${id}, but has ID ${found.id}`);
    }
    this.#checkValue(name, found.value, values);
  }

  /**
   * Only one client changes a topic at a time. A command with an unknown outcome may have been applied after
   * the client's next commands.
   */
  #checkValue(name: string, value: string | undefined, attempts: readonly Attempt[]): void {
    const last = attempts.findLast(({ outcome }) => outcome.known === 'acknowledged');
    if (value === last?.value) return;
    const from = attempts.find((attempt) => attempt.value === value);
    if (from?.outcome.known === 'unknown') return;
    if (from?.outcome.known === 'refused') {
      this.#report(
        'applied-twice',
        `topic ${name} has the value ${value}, which was rejected (${from.outcome.why})`,
      );
    } else {
      this.#report(
        'acknowledged-command-lost',
        `topic ${name} has the value ${value}, but ${last?.value} was acknowledged`,
      );
    }
  }

  #count({ known }: CommandOutcome): void {
    if (known === 'acknowledged') this.acknowledged++;
    else if (known === 'refused') this.refused++;
    else this.unknown++;
  }
}
