// An administrator who deletes and recreates topics, adds partitions and temporarily denies read access,
// using a production Admin client. Only one change runs at a time. After an error it checks whether the
// change took effect, as a person would.

import { Admin } from '@tidemark/client/admin';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { type ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';

const MAX_PARTITIONS = 5;
const RETRY_MS = 100;
/** The brokers' wall clocks may be days behind. */
const CONFIGS = { 'message.timestamp.after.max.ms': `${10 * 365 * 86_400_000}` };
const READER = 'User:ANONYMOUS';

export class TopicChanges {
  readonly name = 'admin';
  readonly topics: readonly string[];
  readonly #world: SimWorld;
  readonly #partitions: number;
  readonly #prng: SimPrng;
  readonly #process: ClientProcess;
  readonly #admin: Admin;
  /** When the creation of each topic id was first requested. */
  readonly #created = new Map<string, number>();
  /** Ids of the first topic with each name. */
  readonly #first = new Set<string>();
  /** Ids of topics that readers were not allowed to read for some time. */
  readonly #wereForbidden = new Set<string>();
  #forbidden: string | undefined;
  #isBusy = false;
  #hasSettled = false;
  underWay = '';

  constructor(
    world: SimWorld,
    network: ClientNetwork,
    topics: readonly string[],
    partitions: number,
    prng: SimPrng,
  ) {
    this.#world = world;
    this.topics = topics;
    this.#partitions = partitions;
    this.#prng = prng;
    this.#process = new ClientProcess(world, network, this.name, prng.fork('process'));
    this.#admin = new Admin({
      ...this.#process.options,
      config: { 'request.timeout.ms': 1_000, 'default.api.timeout.ms': 2_000 },
    });
  }

  get isSettled(): boolean {
    return this.#hasSettled && !this.#isBusy;
  }

  /** The topic that readers are currently not allowed to read. */
  get forbidden(): string | undefined {
    return this.#forbidden;
  }

  isReadable(topic: string): boolean {
    return topic !== this.#forbidden;
  }

  wasForbidden(topicId: string): boolean {
    return this.#wereForbidden.has(topicId);
  }

  /** Whether this is the first topic with its name. */
  isFirst(topicId: string): boolean {
    return this.#first.has(topicId);
  }

  createdAfter(topicId: string, atMs: number): boolean {
    return (this.#created.get(topicId) ?? -Infinity) > atMs;
  }

  createAll(): Promise<void> {
    return this.#one('create all', async () => {
      for (const topic of this.topics) {
        const id = await this.#create(topic);
        if (this.#first.size < this.topics.length) this.#first.add(id);
      }
    });
  }

  recreate(): Promise<void> {
    const topic = this.#any();
    return this.#one(`recreate ${topic}`, async () => {
      await this.#persist(async () => {
        const before = this.#idOf(topic);
        if (before !== undefined) await this.#admin.topics.delete({ topicId: before });
      }, 'UNKNOWN_TOPIC_ID');
      await this.#process.pause(this.#prng.below(600));
      await this.#create(topic);
    });
  }

  /** Adds a partition and calls `added`. No other change starts before `added` has finished. */
  extend(added: (topic: string, partition: number) => Promise<void>): Promise<void> {
    const topic = this.#any();
    return this.#one(`extend ${topic}`, async () => {
      const count = this.#world.furthest()?.partitionsOf(topic).length ?? 0;
      if (count === 0 || count >= MAX_PARTITIONS) return;
      const change = async (): Promise<void> => {
        await this.#admin.topics.createPartitions({ name: topic, totalCount: count + 1 });
      };
      await this.#persist(change, 'INVALID_PARTITIONS');
      await added(topic, count);
    });
  }

  /** Denies read access to a topic for `forMs` milliseconds. */
  forbid(forMs: number): Promise<void> {
    if (this.#forbidden !== undefined) return Promise.resolve();
    return this.#one('forbid', async () => {
      await this.#deny(this.#any());
      this.#world.clock.after(forMs, () => void this.allow());
    });
  }

  allow(): Promise<void> {
    return this.#one('allow', async () => {
      const topic = this.#forbidden;
      if (topic === undefined) return;
      await this.#persist(() =>
        this.#admin.security.deleteAcls({ resourceType: 'topic', resourceName: topic }),
      );
      this.#forbidden = undefined;
    });
  }

  /**
   * Makes all topics exist and readable. With `exceptOne`, one topic remains unreadable until `allow` is
   * called.
   */
  async settle(exceptOne: boolean): Promise<void> {
    while (this.#isBusy) await this.#process.pause(RETRY_MS);
    await this.allow();
    await this.createAll();
    if (exceptOne) await this.#one('forbid', () => this.#deny(this.#any()));
    this.#hasSettled = true;
  }

  async #deny(topic: string): Promise<void> {
    const acl = {
      resourceType: 'topic',
      resourceName: topic,
      patternType: 'literal',
      principal: READER,
      host: '*',
    };
    this.#forbidden = topic;
    this.#wereForbidden.add(this.#idOf(topic) ?? '');
    await this.#persist(() =>
      this.#admin.security.createAcls([
        { ...acl, operation: 'all', permission: 'allow' },
        { ...acl, operation: 'read', permission: 'deny' },
      ]),
    );
  }

  async #create(name: string): Promise<string> {
    const requestedMs = this.#world.clock.monotonicMs();
    await this.#persist(
      () =>
        this.#admin.topics.create({
          name,
          partitions: this.#partitions,
          replicationFactor: 3,
          configs: CONFIGS,
        }),
      'TOPIC_ALREADY_EXISTS',
    );
    while (this.#idOf(name) === undefined) await this.#process.pause(RETRY_MS);
    const id = this.#idOf(name)!;
    if (!this.#created.has(id)) this.#created.set(id, requestedMs);
    if (name === this.#forbidden) this.#wereForbidden.add(id);
    return id;
  }

  /** Retries until the change succeeds, or until the error `happened` shows that it took effect earlier. */
  async #persist(change: () => Promise<unknown>, happened?: string): Promise<void> {
    for (;;) {
      try {
        await change();
        return;
      } catch (error) {
        const { error: name, message } = error as { readonly error?: string; readonly message: string };
        this.#world.clock.trace.note('admin error', message);
        if (name !== undefined && name === happened) return;
        this.underWay = message;
        await this.#process.pause(RETRY_MS);
      }
    }
  }

  async #one(what: string, work: () => Promise<void>): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.underWay = what;
    this.#world.clock.trace.note('admin', what);
    await work();
    this.#world.clock.trace.note('admin done', what);
    this.#isBusy = false;
  }

  #any(): string {
    return this.topics[this.#prng.below(this.topics.length)]!;
  }

  #idOf(topic: string): string | undefined {
    return this.#world.furthest()?.partitionsOf(topic)[0]?.topicId;
  }
}
