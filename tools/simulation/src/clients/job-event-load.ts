// A queue whose jobs report progress, fail, return results and write records in the transaction of their
// completion. Workers are frozen, closed, killed and started again. A reader follows the event log and the
// records, and compares them with what the handlers have done.

import {
  connect,
  Consumer,
  UnrecoverableError,
  type Queue,
  type QueueJob,
  type Tidemark,
} from '@tidemark/client';
import { CommitRejected } from '@tidemark/client/internal';
import { decodeUtf8, isFailure, jobEventsTopicName, TidemarkError } from '@tidemark/core';
import { decodeJobEvent, decodeLoggedChange, isFinalJobEvent, type JobEvent } from '@tidemark/queue';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { ApplicationLoad, CLIENT_CONFIG, unless } from './application-load.ts';
import type { ClientProcess } from './client-process.ts';
import { LoggedStates } from './logged-states.ts';

/** The data of a job. */
type Plan = 'completed' | 'dead' | 'retried' | 'transactional';

/** One call of a handler. Its number is its result. */
interface Run {
  readonly id: string;
  readonly attempt: number;
}

const QUEUE = `${JOB_TOPIC_PREFIX}results`;
const EFFECTS = `${JOB_TOPIC_PREFIX}effects`;
const STEPS = `${JOB_TOPIC_PREFIX}steps`;
const LAST_STEPS = `${JOB_TOPIC_PREFIX}last-steps`;
const EVENTS = jobEventsTopicName(QUEUE);
const LOCK_MS = 1_000;
const PLANS: readonly Plan[] = [
  'completed',
  'completed',
  'retried',
  'dead',
  'transactional',
  'transactional',
];
/** Windows are measured with wall clocks, which faults set forward by hours. */
const FOR_EVER_MS = 10 * 365 * 86_400_000;

export class JobEventLoad extends ApplicationLoad {
  readonly clients = ['results-producer', 'results-worker-0', 'results-worker-1'];
  /** By job ID. */
  readonly #plans = new Map<string, Plan>();
  readonly #ends = new Map<string, JobEvent>();
  /** The number of the run that has written the record of a job. */
  readonly #effects = new Map<string, number>();
  readonly #runs: Run[] = [];
  readonly #states = new LoggedStates();
  /**
   * Workers that are to freeze between the pin of their job and their commit, with the topic of their next
   * write.
   */
  readonly #committing = new Map<ClientProcess, string>();

  start(): void {
    this.world.onCommitted((topic) => {
      for (const [process, next] of this.#committing) {
        if (topic !== next) continue;
        this.#committing.set(process, EVENTS);
        if (topic === EVENTS && this.#committing.delete(process)) this.#freeze(process);
      }
    });
    this.track(`the events of ${QUEUE}`, this.#run());
    this.track(`the blocked commits of ${STEPS}`, this.#runBlockedCommits());
  }

  async #run(): Promise<void> {
    const process = this.process('results-operator');
    const { queues, configs, topics } = this.admin(process);
    const options = {
      partitions: this.options.partitions,
      attempts: 3,
      backoff: 20,
      deduplicationWindow: FOR_EVER_MS,
      keepFinished: { age: FOR_EVER_MS },
    };
    await this.until(process, () => queues.create(QUEUE, options).catch(unless('DUPLICATE_RESOURCE')));
    await this.until(process, () =>
      topics.create({ name: EFFECTS, partitions: 1 }).then(() => undefined, unless('TOPIC_ALREADY_EXISTS')),
    );
    const changes = { 'share.record.lock.duration.ms': `${LOCK_MS}` };
    await this.until(process, () => configs.alter({ resource: { type: 'group', name: QUEUE }, changes }));
    for (const name of this.clients.slice(1)) void this.#runWorkers(name);
    void this.#follow(EVENTS, (id, value) => this.#onEvent(id, value));
    void this.#follow(EFFECTS, (id, value) => this.#onEffect(id, Number(decodeUtf8(value))));
    await this.#produce();
    const isSettled = ([id, plan]: [string, Plan]): boolean =>
      this.#ends.has(id) &&
      (plan !== 'transactional' || this.#ends.get(id)!.type !== 'completed' || this.#effects.has(id));
    while (![...this.#plans].every(isSettled)) await process.pause(100);
  }

  /** Jobs add to their own full queue, and then to another one, which is first read-only and then full. */
  async #runBlockedCommits(): Promise<void> {
    const process = this.process('steps-worker');
    const { queues, configs } = this.admin(process);
    const options = { partitions: 1, attempts: 100, maxBacklog: { jobs: 1 } };
    for (const name of [STEPS, LAST_STEPS])
      await this.until(process, () => queues.create(name, options).catch(unless('DUPLICATE_RESOURCE')));
    const setAccessMode = (mode: string | null) =>
      this.until(process, () =>
        configs.alter({ resource: { type: 'topic', name: LAST_STEPS }, changes: { 'access.mode': mode } }),
      );
    await setAccessMode('read-only');
    const tidemark = this.#connect(process);
    const [steps, lastSteps] = [tidemark.queue<string>(STEPS), tidemark.queue<string>(LAST_STEPS)];
    steps.process(({ data: path, transaction }) => {
      if (path.length === 2) void lastSteps.add(path, { transaction });
      else for (const branch of 'ab') void steps.add(path + branch, { transaction });
    });
    // A repeated call waits for space in the queue, which needs the steps below.
    const added = this.until(process, () => steps.add(''));
    await process.pause(2 * LOCK_MS);
    await setAccessMode(null);
    await process.pause(LOCK_MS);
    const paths = new Set<string>();
    lastSteps.process(({ data }) => void paths.add(data));
    while (paths.size < 4) await process.pause(100);
    await added;
    // A repeated call can have added a second root, whose steps must run too.
    for (const queue of [steps, lastSteps]) {
      const isEmpty = async (): Promise<boolean> => {
        const { waiting, active, retrying } = await queue.counts();
        return waiting + active + retrying === 0;
      };
      while (!(await this.until(process, isEmpty))) await process.pause(100);
    }
    await tidemark.close({ timeout: LOCK_MS });
  }

  async #produce(): Promise<void> {
    const process = this.process('results-producer');
    const queue = this.#queue(this.#connect(process));
    for (let number = 0; number === 0 || !this.faultsStopped; number++) {
      const [id, plan] = [`${number}`, this.prng.pick(PLANS)];
      this.#plans.set(id, plan);
      await this.until(process, () => queue.add(plan, { id }));
      await process.pause(this.prng.below(this.options.pauseMs));
    }
  }

  async #runWorkers(name: string): Promise<void> {
    const supervisor = this.process(`${name}-supervisor`);
    for (;;) {
      const process = this.process(name);
      const tidemark = this.#connect(process);
      const effects = tidemark.topic<number>(EFFECTS);
      const handle = async (job: QueueJob<Plan>): Promise<number> => {
        const { id, attempt, data: plan } = job;
        const run = this.#runs.push({ id, attempt }) - 1;
        if (this.#ends.has(id))
          this.world.violations.report(
            'ended-job-started',
            `job ${id} was started after its event ${this.#ends.get(id)!.type}`,
          );
        job.progress(run);
        // Some outlast their lock if the worker is cut off.
        await process.pause(this.prng.below(this.prng.chance(10) ? 2 * LOCK_MS : 40));
        if (plan === 'dead') throw new UnrecoverableError('it cannot succeed');
        if (plan === 'retried' && attempt === 1) throw new Error('the first attempt fails');
        if (plan !== 'transactional') return run;
        await effects.send(run, { key: id, transaction: job.transaction });
        if (this.prng.chance(8)) this.#freeze(process);
        else if (this.prng.chance(2)) this.#committing.set(process, EFFECTS);
        return run;
      };
      this.#queue(tidemark).process(handle, { concurrency: 4 });
      await supervisor.pause(this.prng.below(4 * this.options.workerMs));
      if (this.faultsStopped) return;
      if (this.prng.chance(2)) process.kill();
      else void tidemark.close({ timeout: this.prng.below(50) });
    }
  }

  /** For longer than a lock lasts. */
  #freeze({ clock }: ClientProcess): void {
    if (this.faultsStopped) return;
    clock.pause();
    this.world.clock.setTimer(LOCK_MS + this.prng.below(LOCK_MS / 2), () => clock.resume());
  }

  async #follow(topic: string, onRecord: (key: string, value: Uint8Array) => void): Promise<void> {
    const process = this.process(`${topic}-reader`);
    const config = {
      ...CLIENT_CONFIG,
      'isolation.level': 'read_committed',
      'auto.offset.reset': 'earliest',
    } as const;
    const consumer = new Consumer({ ...process.options, config });
    await this.until(process, () => consumer.assignAll([topic]));
    for (;;) {
      for (const { key, value } of await this.until(process, () => consumer.poll({ timeoutMs: 1_000 })))
        onRecord(key === null ? '' : decodeUtf8(key), value!);
    }
  }

  #onEvent(id: string, value: Uint8Array): void {
    const { report } = this.world.violations;
    const event = decodeLoggedChange(value) ?? decodeJobEvent(value);
    if (isFailure(event)) throw TidemarkError.from(event);
    if (!('type' in event)) {
      const problem = this.#states.add(event);
      if (problem !== undefined) report('job-state-lost', `partition ${event.partition}: ${problem}`);
      return;
    }
    this.#states.addJob(event.partition, event.offset);
    const end = this.#ends.get(id);
    if (end !== undefined)
      report('job-ended-twice', `job ${id} has the event ${event.type} after ${end.type}`);
    if (!isFinalJobEvent(event.type)) return;
    this.#ends.set(id, event);
    if (event.type === 'completed') {
      const run = this.#runs[Number(decodeUtf8(event.result))];
      if (event.result.length === 0 || run?.id !== id || run.attempt !== event.attempt)
        report(
          'job-result-wrong',
          `attempt ${event.attempt} of job ${id} has the result of ${JSON.stringify(run)}`,
        );
    }
    this.#compare(id);
  }

  #onEffect(id: string, run: number): void {
    if (this.#effects.has(id))
      this.world.violations.report(
        'job-effect-wrong',
        `job ${id} has the records of runs ${this.#effects.get(id)} and ${run}`,
      );
    this.#effects.set(id, run);
    this.#compare(id);
  }

  #compare(id: string): void {
    const [end, run] = [this.#ends.get(id), this.#effects.get(id)];
    if (
      end === undefined ||
      run === undefined ||
      (end.type === 'completed' && decodeUtf8(end.result) === `${run}`)
    )
      return;
    this.world.violations.report(
      'job-effect-wrong',
      `job ${id} has the record of run ${run}, which has not completed it`,
    );
  }

  #queue(tidemark: Tidemark): Queue<Plan, number> {
    return tidemark.queue<Plan, number>(QUEUE);
  }

  #connect({ options: { brokers, ...own } }: ClientProcess): Tidemark {
    return connect(brokers, {
      ...own,
      config: CLIENT_CONFIG,
      sendTimeout: 3_000,
      onError: (error) => {
        if (error instanceof CommitRejected)
          this.world.violations.report('succeeded-job-failed', error.message);
        else this.note(error);
      },
    });
  }
}
