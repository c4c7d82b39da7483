// Makes the topics of queues keep unfinished jobs. If that cannot be set, the queue still works, and the process gets a warning. A topic loses the
// setting when it is recreated or its group is deleted. No response shows the latter, so a check follows each use of the queue.
import process from 'node:process';
import { lacksRetentionGroup, RETENTION_GROUPS_CONFIG, retentionGroupsOf } from '@tidemark/config';
import { type Clock, TidemarkError, type Timer, withNamespaceFlag } from '@tidemark/core';
import type { NewTopicSpec } from '../admin/admin-types.ts';
import { isDenied, type Provisioner } from './provisioner.ts';

/** Uses of a queue within this time share one check, in ms. */
const CHECK_DELAY_MS = 1_000;

interface Watched {
  topicId?: string;
  /** The queue was used after the last check had begun. */
  isDue: boolean;
  /** The user or the cluster cannot set it. Checks would repeat the warning, so they stop until the topic is recreated. */
  isRejected: boolean;
  /** Set until its check has ended. */
  timer?: Timer | undefined;
}

/** The cluster does not have the setting yet, or the list is full. */
const isUnsupported = (error: unknown): boolean =>
  error instanceof TidemarkError && error.error === 'INVALID_CONFIG';

export class QueueRetention {
  readonly #provisioner: Provisioner;
  readonly #clock: Clock;
  readonly #onError: (error: unknown) => void;
  readonly #queues = new Map<string, Watched>();
  #isClosed = false;

  constructor(provisioner: Provisioner, clock: Clock, onError: (error: unknown) => void) {
    this.#provisioner = provisioner;
    this.#clock = clock;
    this.#onError = onError;
  }

  async ensureTopic(topic: NewTopicSpec): Promise<void> {
    // The default of the cluster may be compaction, which rejects jobs without a key.
    const configs = { ...topic.configs, 'cleanup.policy': 'delete' };
    try {
      const kept = { ...topic, configs: { ...configs, [RETENTION_GROUPS_CONFIG]: topic.name } };
      if (await this.#provisioner.createTopic(kept)) return;
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      await this.#provisioner.ensureTopic({ ...topic, configs });
    }
    await this.#keepUnfinishedJobs(topic.name);
  }

  /** Schedules a check in the background, so that jobs do not wait for the controller quorum. */
  used(name: string): void {
    const queue = this.#watched(name);
    if (queue.isRejected || this.#isClosed) return;
    queue.isDue = true;
    queue.timer ??= this.#clock.setTimer(CHECK_DELAY_MS, () => {
      queue.isDue = false;
      void this.#check(name).then(() => {
        queue.timer = undefined;
        if (queue.isDue) this.used(name);
      });
    });
  }

  /** Like `used`, but checks at once if the job was stored in a recreated topic. Never rejects. */
  stored(name: string, topicId: string): Promise<void> | undefined {
    const queue = this.#watched(name);
    if (topicId === (queue.topicId ??= topicId)) {
      this.used(name);
      return undefined;
    }
    queue.topicId = topicId;
    queue.isRejected = false;
    return this.#check(name);
  }

  /** Runs the scheduled checks now. Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const scheduled = [...this.#queues].filter(([, { timer }]) => timer !== undefined);
    for (const [, { timer }] of scheduled) timer?.cancel();
    await Promise.all(scheduled.map(([name]) => this.#check(name)));
  }

  #watched(name: string): Watched {
    let queue = this.#queues.get(name);
    if (queue === undefined) this.#queues.set(name, (queue = { isDue: false, isRejected: false }));
    return queue;
  }

  async #check(name: string): Promise<void> {
    try {
      await this.#keepUnfinishedJobs(name);
    } catch (error) {
      if (!this.#isClosed) this.#onError(error);
      if (error instanceof TidemarkError && error.retriable) this.used(name);
    }
  }

  async #keepUnfinishedJobs(name: string): Promise<void> {
    if (!(await keepJobs(this.#provisioner, name, name))) this.#watched(name).isRejected = true;
  }
}

/** Makes the topic of a queue, or a bound one, keep its unfinished jobs. Resolves with false, and warns, if the user or the cluster cannot do that. */
export async function keepJobs(provisioner: Provisioner, queue: string, topic: string): Promise<boolean> {
  let value: string | undefined;
  try {
    const own = await provisioner.topicSettings(topic, [RETENTION_GROUPS_CONFIG]);
    value = own?.get(RETENTION_GROUPS_CONFIG);
    if (own !== undefined && lacksRetentionGroup(value, queue))
      await provisioner.append({ type: 'topic', name: topic }, { [RETENTION_GROUPS_CONFIG]: queue });
    return true;
  } catch (error) {
    if (isUnsupported(error)) warn(provisioner, queue, topic, error, retentionGroupsOf(value));
    else if (isDenied(error)) {
      const warned = warnUnlessKept(provisioner, queue, topic, error);
      // Adding a job must not wait for all brokers. A process that only binds would end before the warning.
      if (topic !== queue) await warned;
    } else throw error;
    return false;
  }
}

/** This request needs no permission beyond that to add or process jobs. */
async function warnUnlessKept(
  provisioner: Provisioner,
  queue: string,
  topic: string,
  cause: unknown,
): Promise<void> {
  // If it fails, so do the requests for jobs, which report the reason.
  const described = await provisioner.admin.topics.describeReplicas([topic]).catch(() => undefined);
  const replica = described?.replicas.find(({ error }) => error === undefined);
  const groups = replica?.retentionGroups.map(({ groupId }) => groupId);
  if (groups?.includes(queue) === false) warn(provisioner, queue, topic, cause, groups);
}

/** `others`: the groups that the topic has, which the suggested command must keep. */
function warn(
  { admin }: Provisioner,
  queue: string,
  topic: string,
  cause: unknown,
  others: readonly string[],
): void {
  const remedy = `tidemark topic alter ${topic} --set ${RETENTION_GROUPS_CONFIG}=${[...others, queue].join()}`;
  const text = `retention can delete unfinished jobs of the queue ${queue} until an operator runs: ${withNamespaceFlag(admin.namespaces.current, remedy)} (${(cause as Error).message})`;
  process.emitWarning(text, 'TidemarkWarning');
}
