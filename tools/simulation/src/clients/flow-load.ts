// Flows with three levels over two queues. Each add is repeated until it is confirmed, workers are killed,
// and an operator resends dead children, and the parents that these have failed. Readers follow the topics of
// the queues, where a parent appears when it becomes ready.

import {
  connect,
  Consumer,
  UnrecoverableError,
  type Flow,
  type QueueJob,
  type Tidemark,
} from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { decodeUtf8 } from '@tidemark/core';
import { jobOptionsOf } from '@tidemark/record';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { ApplicationLoad, CLIENT_CONFIG, unless } from './application-load.ts';
import type { ClientProcess } from './client-process.ts';
import { isNotDue } from './schedule-history.ts';

/** The data of a job. */
interface Step {
  readonly flow: number;
  /** Differs for each call of `addFlow`. */
  readonly add: number;
  /** Unique in its flow. It is also the result of the job. */
  readonly path: string;
  readonly childCount: number;
  readonly diesOnce: boolean;
}

const QUEUES = [`${JOB_TOPIC_PREFIX}flows-a`, `${JOB_TOPIC_PREFIX}flows-b`] as const;
/** Windows are measured with wall clocks, which faults set forward by hours. */
const FOR_EVER_MS = 10 * 365 * 86_400_000;
/** So that no parent is dead because its workers were killed. */
const ATTEMPTS = 100;

const childPaths = ({ path, childCount }: Step): string[] =>
  Array.from({ length: childCount }, (_, at) => `${path}.${at}`);

const isOptional = (path: string): boolean => path.endsWith('.2');
const failsParent = (path: string): boolean => path.endsWith('.0');

export class FlowLoad extends ApplicationLoad {
  readonly clients = ['flows-producer', 'flows-worker-0', 'flows-worker-1'];
  /** By flow: the add whose jobs were seen. */
  readonly #adds = new Map<number, number>();
  /** These sets have paths. `#failed` has the parents that a dead child has failed. */
  readonly #ready = new Set<string>();
  readonly #died = new Set<string>();
  readonly #failed = new Set<string>();
  readonly #listedAsDead = new Set<string>();
  readonly #returned = new Set<string>();
  #addCount = 0;

  start(): void {
    this.track('the flows', this.#run());
  }

  async #run(): Promise<void> {
    const process = this.process('flows-operator');
    const { queues, configs } = this.admin(process);
    const kept = { deduplicationWindow: FOR_EVER_MS, keepFinished: { age: FOR_EVER_MS } };
    const options = { partitions: this.options.partitions, attempts: ATTEMPTS, backoff: [20], ...kept };
    const changes = { 'share.record.lock.duration.ms': '1000' };
    for (const name of QUEUES) {
      await this.until(process, () => queues.create(name, options).catch(unless('DUPLICATE_RESOURCE')));
      await this.until(process, () => configs.alter({ resource: { type: 'group', name }, changes }));
      void this.#follow(name);
    }
    for (const name of this.clients.slice(1)) void this.#runWorkers(name);
    let flowCount = Infinity;
    void this.#produce().then((count) => (flowCount = count));
    for (let finished = 0; finished < flowCount;) {
      await process.pause(500);
      for (const name of QUEUES) await this.#repair(queues, name).catch((error: unknown) => this.note(error));
      while (this.#returned.has(`${finished}`) && this.#ready.has(`${finished}`)) finished += 1;
    }
  }

  /**
   * Resends the dead jobs, and runs the delayed ones that would wait for a clock that a fault has set back.
   */
  async #repair(queues: Admin['queues'], name: string): Promise<void> {
    const dead = await queues.listJobs(name, 'dead');
    for (const { record } of dead)
      this.#listedAsDead.add((JSON.parse(decodeUtf8(record.value!)) as Step).path);
    // A failed parent is rejected until its children have ended.
    await queues.closeDeadJobs(name, 'resend').catch(unless('POLICY_VIOLATION'));
    if (!this.faultsStopped) return;
    for (const { id, record } of await queues.listJobs(name, 'delayed'))
      if (isNotDue(this.world, record)) await queues.runJobNow(name, id);
  }

  /** Resolves with the number of flows. */
  async #produce(): Promise<number> {
    const process = this.process('flows-producer');
    const tidemark = this.#connect(process);
    let flow = 0;
    for (; flow === 0 || !this.faultsStopped; flow++) {
      const id = `${flow}`;
      const add = () =>
        tidemark.addFlow({ ...this.#tree({ flow, add: ++this.#addCount }, id, 2), queue: QUEUES[0], id });
      await this.until(process, add);
      if (this.prng.chance(5)) await this.until(process, add);
      await process.pause(this.prng.below(4 * this.options.pauseMs));
    }
    return flow;
  }

  #tree(of: Pick<Step, 'add' | 'flow'>, path: string, depth: number): Flow {
    const { prng } = this;
    const childCount = depth === 2 || (depth === 1 && prng.chance(3)) ? 1 + prng.below(3) : 0;
    const data: Step = { ...of, path, childCount, diesOnce: childCount === 0 && prng.chance(8) };
    const children = childPaths(data).map((each) => this.#tree(of, each, depth - 1));
    return {
      queue: prng.pick(QUEUES),
      data,
      children,
      optional: isOptional(path),
      failParentOnFailure: failsParent(path),
      delay: childCount === 0 && prng.chance(8) ? 300 : undefined,
    };
  }

  async #runWorkers(name: string): Promise<void> {
    const supervisor = this.process(`${name}-supervisor`);
    for (;;) {
      const process = this.process(name);
      const tidemark = this.#connect(process);
      for (const queue of QUEUES)
        tidemark.queue<Step>(queue).process((job) => this.#handle(process, job), { concurrency: 4 });
      await supervisor.pause(this.prng.below(4 * this.options.workerMs));
      if (this.faultsStopped) return;
      if (this.prng.chance(2)) process.kill();
      else void tidemark.close({ timeout: this.prng.below(50) });
    }
  }

  async #handle(process: ClientProcess, job: QueueJob<Step>): Promise<string> {
    const { path, diesOnce } = job.data;
    const expected = childPaths(job.data);
    const results = (await job.children()).map(({ state, result }, at) =>
      state === 'dead' && this.#isDispensable(expected[at]!) ? expected[at] : result,
    );
    if (results.join() !== expected.join())
      this.world.violations.report(
        'parent-ready-early',
        `job ${path} has got the results [${results.join()}]`,
      );
    await process.pause(this.prng.below(this.prng.chance(10) ? 1_500 : 40));
    if (diesOnce && !this.#died.has(path)) {
      this.#died.add(path);
      throw new UnrecoverableError('it needs an operator');
    }
    this.#returned.add(path);
    return path;
  }

  async #follow(topic: string): Promise<void> {
    const process = this.process(`${topic}-reader`);
    const config = {
      ...CLIENT_CONFIG,
      'isolation.level': 'read_committed',
      'auto.offset.reset': 'earliest',
    } as const;
    const consumer = new Consumer({ ...process.options, config });
    await this.until(process, () => consumer.assignAll([topic]));
    for (;;) {
      for (const { value, headers } of await this.until(process, () => consumer.poll({ timeoutMs: 1_000 }))) {
        const step = JSON.parse(decodeUtf8(value!)) as Step;
        if (jobOptionsOf(headers)?.rejection === undefined) this.#onRecord(step);
        else this.#onFailedParent(step);
      }
    }
  }

  #onRecord(step: Step): void {
    const { report } = this.world.violations;
    const { flow, add, path, childCount } = step;
    if ((this.#adds.get(flow) ?? add) !== add)
      report('flow-added-twice', `two adds of flow ${flow} have stored jobs`);
    this.#adds.set(flow, add);
    if (childCount === 0) return;
    if (this.#ready.has(path)) report('parent-ready-twice', `job ${path} is in its topic twice`);
    this.#ready.add(path);
    if (this.#listedAsDead.has(`${path}.0`) && !this.#failed.has(path))
      report('parent-ready-early', `job ${path} is ready, but its dead child should have failed it first`);
    const running = childPaths(step).find(
      (child) => !this.#returned.has(child) && !this.#isDispensable(child),
    );
    if (running !== undefined)
      report('parent-ready-early', `job ${path} is ready, but its child ${running} has not ended`);
  }

  #onFailedParent({ path }: Step): void {
    const { report } = this.world.violations;
    if (!this.#mayBeDead(path))
      report('parent-ready-early', `job ${path} has failed without a dead child that fails it`);
    if (this.#failed.has(path) || this.#ready.has(path))
      report('parent-ready-twice', `job ${path} has failed after its release`);
    this.#failed.add(path);
  }

  /** Whether the handler has thrown for this job, or for a descendant whose failure rises to it. */
  #mayBeDead(path: string): boolean {
    return [path, `${path}.0`, `${path}.0.0`].some((each) => this.#died.has(each));
  }

  /** Whether the parent of this job may run without its result. */
  #isDispensable(path: string): boolean {
    return isOptional(path) && this.#mayBeDead(path);
  }

  #connect({ options: { brokers, ...own } }: ClientProcess): Tidemark {
    return connect(brokers, {
      ...own,
      config: CLIENT_CONFIG,
      sendTimeout: 3_000,
      onError: (error) => this.note(error),
    });
  }
}
