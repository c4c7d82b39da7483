// Applications of `connect()` in two namespaces, each with a queue of the same name. Producers add jobs with
// keys and IDs, some in transactions that may abort. Workers are closed, killed and started again. An
// operator changes an option, and keeps creating and deleting a third namespace.

import { connect, UnrecoverableError, type Queue, type QueueJob, type Tidemark } from '@tidemark/client';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { ApplicationLoad, CLIENT_CONFIG, unless } from './application-load.ts';
import type { ClientProcess } from './client-process.ts';

/** The data of a job. `number` rises with each job of a namespace. */
interface Job {
  readonly namespace: string;
  readonly number: number;
  readonly outcome: 'aborted' | 'completed' | 'dead' | 'retried';
}

/** What has happened to the queue of one namespace. */
interface History {
  /** Acknowledged jobs that are neither completed nor known to be dead. */
  readonly unfinished: Set<number>;
  readonly finished: Set<number>;
  /** Where each started job is stored. */
  readonly locations: Map<number, string>;
  /** The highest number that has started, by key. */
  readonly latest: Map<string, number>;
}

const QUEUE = 'mails';
const NAMESPACES = [`${JOB_TOPIC_PREFIX}a`, `${JOB_TOPIC_PREFIX}b`];
const DELETED_NAMESPACE = `${JOB_TOPIC_PREFIX}deleted`;
const YEAR_MS = 365 * 86_400_000;
/** Windows are measured with wall clocks, which faults set forward by hours. */
const WINDOW_MS = { code: 10 * YEAR_MS, operator: 11 * YEAR_MS };

export class ConnectLoad extends ApplicationLoad {
  readonly clients = NAMESPACES.flatMap((namespace) => [`${namespace}-producer`, `${namespace}-worker`]);

  start(): void {
    for (const namespace of NAMESPACES)
      this.track(`the jobs in ${namespace}`, this.#runApplication(namespace));
    this.track(`the deletion of ${DELETED_NAMESPACE}`, this.#createAndDelete());
  }

  async #runApplication(namespace: string): Promise<void> {
    const operator = this.process(`${namespace}-operator`);
    const admin = this.admin(operator, namespace);
    const history: History = {
      unfinished: new Set(),
      finished: new Set(),
      locations: new Map(),
      latest: new Map(),
    };
    await this.#createNamespace(operator, namespace);
    void this.#runWorkers(namespace, history);
    const produced = this.#produce(namespace, history);
    await this.until(operator, () => admin.queues.alter(QUEUE, { deduplicationWindow: WINDOW_MS.operator }));
    await produced;
    const queue = this.#queue(this.#connect(operator, namespace));
    await this.until(operator, async () => {
      for (const { data } of await queue.list('dead', { limit: 10_000 }))
        history.unfinished.delete(data!.number);
      if (history.unfinished.size > 0) throw new Error(`unfinished: ${[...history.unfinished].join()}`);
    });
    const { options } = await this.until(operator, () => admin.queues.describe(QUEUE));
    if (options.deduplicationWindow !== WINDOW_MS.operator)
      this.world.violations.report(
        'queue-option-undone',
        `a restart in ${namespace} has undone the change of the operator`,
      );
  }

  /**
   * A job is repeated until it is acknowledged, so the jobs of a key are stored in the order of their
   * numbers.
   */
  async #produce(namespace: string, history: History): Promise<void> {
    const process = this.process(`${namespace}-producer`);
    const tidemark = this.#connect(process, namespace);
    const queue = this.#queue(tidemark);
    for (let number = 0; number === 0 || !this.faultsStopped; number++) {
      const outcome = this.prng.pick(['completed', 'completed', 'retried', 'dead', 'aborted'] as const);
      const job = { namespace, number, outcome: number === 0 ? 'completed' : outcome } as const;
      const options = { id: `${number}`, key: `${this.prng.below(3)}` };
      const inTransaction = () =>
        tidemark.transaction(async (transaction) => {
          await queue.add(job, { ...options, transaction });
          // Its topic rejects the record, after the job may have been written.
          if (job.outcome === 'aborted')
            await queue.add(job, { transaction, headers: { 'tidemark.job.id': '' } });
        });
      if (job.outcome === 'aborted') await inTransaction().catch((error: unknown) => this.note(error));
      else {
        await this.until<unknown>(
          process,
          this.prng.chance(5) ? inTransaction : () => queue.add(job, options),
        );
        if (!history.finished.has(number)) history.unfinished.add(number);
      }
      await process.pause(this.prng.below(2 * this.options.pauseMs));
    }
  }

  async #runWorkers(namespace: string, history: History): Promise<void> {
    const supervisor = this.process(`${namespace}-supervisor`);
    for (;;) {
      const process = this.process(`${namespace}-worker`);
      const tidemark = this.#connect(process, namespace);
      const handle = async (job: QueueJob<Job>): Promise<void> => {
        this.#started(namespace, history, job);
        await process.pause(this.prng.below(40));
        const { number, outcome } = job.data;
        if (outcome === 'dead') throw new UnrecoverableError('it cannot succeed');
        if (outcome === 'retried' && job.attempt === 1) throw new Error('the first attempt fails');
        history.finished.add(number);
        history.unfinished.delete(number);
      };
      this.#queue(tidemark).process(handle, { concurrency: 3 });
      await supervisor.pause(this.prng.below(2 * this.options.workerMs));
      if (this.faultsStopped) return;
      if (this.prng.chance(2)) process.kill();
      else void tidemark.close({ timeout: this.prng.below(50) });
    }
  }

  #started(namespace: string, { latest, locations }: History, job: QueueJob<Job>): void {
    const { report } = this.world.violations;
    const { data, key = '', record, signal } = job;
    const name = `job ${data.number} of ${data.namespace}`;
    const location = `${record.partition}:${record.offset}`;
    if (data.namespace !== namespace) report('record-misrouted', `${name} was started in ${namespace}`);
    if (data.outcome === 'aborted') report('aborted-record-visible', `${name} was started`);
    if (location !== (locations.get(data.number) ?? location))
      report('job-id-taken-twice', `${name} is at ${locations.get(data.number)} and at ${location}`);
    locations.set(data.number, location);
    if (signal.aborted) return;
    if (data.number < (latest.get(key) ?? 0))
      report('key-order', `${name} was started after job ${latest.get(key)}`);
    latest.set(key, data.number);
  }

  async #createAndDelete(): Promise<void> {
    const process = this.process(DELETED_NAMESPACE);
    const admin = this.admin(process);
    const name = `${DELETED_NAMESPACE}.${QUEUE}`;
    while (!this.faultsStopped) {
      await this.#createNamespace(process, DELETED_NAMESPACE);
      await this.until(process, () => admin.queues.create(name).catch(unless('DUPLICATE_RESOURCE')));
      await process.pause(this.prng.below(2_000));
      await this.until(process, () =>
        admin.namespaces.delete(DELETED_NAMESPACE).catch(unless('RESOURCE_NOT_FOUND')),
      );
      if ((await this.until(process, () => admin.queues.find(name))) !== undefined)
        this.world.violations.report('namespace-not-deleted', `the queue ${name} has outlived its namespace`);
    }
  }

  async #createNamespace(process: ClientProcess, name: string): Promise<void> {
    const { namespaces } = this.admin(process);
    const settings = { allowAnonymous: true, groupDefaults: { 'share.record.lock.duration.ms': '1000' } };
    await this.until(process, () => namespaces.create(name, settings).catch(unless('DUPLICATE_RESOURCE')));
  }

  #queue(tidemark: Tidemark): Queue<Job> {
    const { partitions } = this.options;
    return tidemark.queue<Job>(QUEUE, {
      partitions,
      attempts: 3,
      backoff: 20,
      deduplicationWindow: WINDOW_MS.code,
    });
  }

  #connect({ options }: ClientProcess, namespace: string): Tidemark {
    const { brokers, ...own } = options;
    return connect(brokers, {
      ...own,
      namespace,
      config: CLIENT_CONFIG,
      sendTimeout: 3_000,
      onError: (error) => this.note(error),
    });
  }
}
