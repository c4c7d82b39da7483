// A share group and a consumer group whose bindings change all the time, while producers send records with
// routing keys. Their members start late and fall behind, so they read records long after the bindings have
// changed, often from another leader.

import { Consumer, Producer, ShareConsumer, stringDeserializer, type Binding } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import type { ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';
import { RoutingHistory, UNROUTABLE, type BindingPeriod } from './routing-history.ts';
import { TopicChanges } from './topic-changes.ts';
import { WithheldCommits } from './withheld-commits.ts';

export interface RoutingLoadOptions {
  readonly partitions: number;
  /** Average time between two batches of a producer, in ms. */
  readonly pauseMs: number;
  /** Average time between two changes of a group's bindings, in ms. */
  readonly changePauseMs: number;
  readonly unroutable: 'keep' | 'reject' | 'forward';
  /** One node learns late of one in this number of changes. Older saved runs lack it. */
  readonly withholdOneIn?: number;
}

const TOPIC = `${JOB_TOPIC_PREFIX}routed`;
const UNROUTABLE_TOPIC = `${JOB_TOPIC_PREFIX}unroutable`;
const [SHARED, ORDERED] = ['routed-shared', 'routed-ordered'];
const PRODUCERS = ['routing-producer-1', 'routing-producer-2'];
const KEYS = ['eu.paid', 'eu.lost', 'us.paid', 'us'];
/** With the keys that they match. */
const BINDINGS: readonly (readonly [Binding, readonly string[]])[] = [
  ['eu.*', ['eu.paid', 'eu.lost']],
  ['#.paid', ['eu.paid', 'us.paid']],
  [{ type: 'direct', key: 'us' }, ['us']],
  [{ type: 'headers', selector: `"routing-key" LIKE '%lost'` }, ['eu.lost']],
];
const TOPIC_SETTINGS = {
  keep: undefined,
  reject: { 'unroutable.policy': 'reject' },
  forward: { 'unroutable.topic.name': UNROUTABLE_TOPIC },
};
const GROUP_SETTINGS = { 'share.record.lock.duration.ms': '1000', 'share.delivery.count.limit': '100' };
const TIMEOUTS = { 'request.timeout.ms': 1_000, 'retry.backoff.ms': 20, 'retry.backoff.max.ms': 200 };
const READER_CONFIG = { ...TIMEOUTS, 'fetch.max.wait.ms': 300, 'max.poll.records': 20 };

export class RoutingLoad {
  readonly clients = [...PRODUCERS, SHARED, ORDERED, `${SHARED}-admin`, `${ORDERED}-admin`];
  readonly #world: SimWorld;
  readonly #network: ClientNetwork;
  readonly #options: RoutingLoadOptions;
  readonly #prng: SimPrng;
  readonly #topics: TopicChanges;
  readonly #history: RoutingHistory;
  readonly #withheld: WithheldCommits | undefined;
  #lastError = '';
  #isDone = false;
  #faultsStopped = false;

  constructor(world: SimWorld, network: ClientNetwork, options: RoutingLoadOptions, prng: SimPrng) {
    this.#world = world;
    this.#network = network;
    this.#options = options;
    this.#prng = prng;
    const topics = options.unroutable === 'forward' ? [TOPIC, UNROUTABLE_TOPIC] : [TOPIC];
    this.#topics = new TopicChanges(world, network, topics, options.partitions, prng.fork('topics'));
    this.#history = new RoutingHistory(world.violations.report, options.unroutable === 'keep');
    if (options.withholdOneIn !== undefined)
      this.#withheld = new WithheldCommits(world, options.withholdOneIn, prng.fork('withheld commits'));
  }

  async start(): Promise<void> {
    await this.#topics.createAll();
    await this.#configure();
    if (this.#options.unroutable === 'forward') void this.#read(UNROUTABLE);
    await Promise.all([
      this.#bind(SHARED),
      this.#bind(ORDERED),
      ...PRODUCERS.map((name) => this.#send(name)),
    ]);
    this.#isDone = true;
  }

  stopFaults(): void {
    this.#faultsStopped = true;
    this.#withheld?.stop();
  }

  get missing(): string | undefined {
    const missing = this.#isDone
      ? this.#history.missing
      : 'a response to a routed record or a change of bindings';
    return missing && `${missing} (last error: ${this.#lastError})`;
  }

  check(): void {
    this.#history.check();
  }

  async #configure(): Promise<void> {
    const process = this.#process('routing-admin');
    const admin = new Admin({ ...process.options, config: TIMEOUTS });
    await this.#retried(process, async () => {
      const results = await admin.configs.alterMany([
        { resource: { type: 'group', name: SHARED }, changes: GROUP_SETTINGS },
        { resource: { type: 'topic', name: TOPIC }, changes: TOPIC_SETTINGS[this.#options.unroutable] ?? {} },
      ]);
      for (const { error } of results) if (error !== undefined) throw error;
    });
  }

  async #bind(group: string): Promise<void> {
    const [history, prng, process] = [this.#history, this.#prng, this.#process(`${group}-admin`)];
    const { groups } = new Admin({ ...process.options, config: TIMEOUTS });
    const producer = this.#withheld && new Producer({ ...process.options, config: TIMEOUTS });
    const active = new Map<Binding, BindingPeriod>();
    for (let round = 0; round === 0 || !this.#faultsStopped; round++) {
      const [binding, keys] = prng.pick(BINDINGS);
      const [period, span] = [active.get(binding), history.begin()];
      if (period === undefined) {
        active.set(binding, { group, keys, added: span });
        history.periods.push(active.get(binding)!);
      } else {
        active.delete(binding);
        period.removed = span;
      }
      const operation = period === undefined ? 'add' : 'remove';
      this.#withheld?.expectChange();
      if (
        !(await this.#retried(process, () =>
          groups[operation === 'add' ? 'bind' : 'unbind'](group, TOPIC, binding),
        ))
      )
        this.#world.violations.report(
          'record-misrouted',
          `${group}: ${operation} of ${JSON.stringify(binding)} reports no change`,
        );
      history.end(span);
      if (round === 0) void this.#read(group);
      // These records reach a node that has not learned of the change yet, if the change lets them.
      if (producer !== undefined && operation === 'add')
        await Promise.all([...keys, ...keys, ...keys].map((key) => this.#sendRecord(producer, key)));
      if (prng.chance(30)) void this.#topics.extend(() => Promise.resolve());
      await process.pause(prng.below(2 * this.#options.changePauseMs));
    }
  }

  async #send(name: string): Promise<void> {
    const process = this.#process(name);
    const producer = new Producer({ ...process.options, config: TIMEOUTS });
    const pending: Promise<void>[] = [];
    while (!this.#faultsStopped) {
      for (let left = 1 + this.#prng.below(4); left > 0; left--)
        pending.push(this.#sendRecord(producer, this.#prng.pick(KEYS)));
      await pending.at(-30);
      await process.pause(this.#prng.below(2 * this.#options.pauseMs));
    }
    await Promise.all(pending);
  }

  async #sendRecord(producer: Producer, routingKey: string): Promise<void> {
    const id = this.#history.sending(routingKey);
    try {
      await producer.send({ topic: TOPIC, key: `${id}`, routingKey, value: `${id}` });
      this.#history.sent(id, 'acknowledged');
    } catch (error) {
      if (error instanceof TidemarkError && error.error === 'INVALID_RECORD')
        this.#history.sent(id, 'rejected');
      else this.#note(error);
    }
  }

  /** The groups have the reset policy `latest`. */
  async #read(receiver: string): Promise<void> {
    const process = this.#process(receiver);
    await process.pause(this.#prng.pick([0, 500, 4_000]));
    const receive = async ({ value }: { readonly value: string | null }): Promise<void> => {
      this.#history.received(Number(value), receiver);
      if (!this.#faultsStopped && this.#prng.chance(40)) await process.pause(this.#prng.below(800));
    };
    const onError = (error: unknown): void => this.#note(error);
    const options = { ...process.options, groupId: receiver, valueDeserializer: stringDeserializer };
    if (receiver === SHARED) {
      const worker = new ShareConsumer({
        ...options,
        topics: [TOPIC],
        config: READER_CONFIG,
        onError,
        onLate: (_job, error) => onError(error),
      });
      return this.#retried(process, () => worker.run(({ record }) => receive(record)));
    }
    const [topic, reset] =
      receiver === UNROUTABLE ? [UNROUTABLE_TOPIC, 'earliest' as const] : [TOPIC, 'latest' as const];
    const consumer = new Consumer({
      ...options,
      config: {
        ...READER_CONFIG,
        'group.protocol': 'consumer',
        'auto.offset.reset': reset,
        'client.rack': process.rack,
      },
    });
    consumer.subscribe([topic]);
    return this.#retried(process, () => consumer.run({ eachMessage: receive }));
  }

  async #retried<T>(process: ClientProcess, attempt: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        this.#note(error);
        await process.pause(100);
      }
    }
  }

  #process(name: string): ClientProcess {
    return new ClientProcess(this.#world, this.#network, name, this.#prng.fork(name));
  }

  #note(error: unknown): void {
    this.#lastError = String(error);
    this.#world.clock.trace.note('routing error', this.#lastError);
  }
}
