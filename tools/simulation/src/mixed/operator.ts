// The single steps of the operator: restarts, topics and settings. Each waits for its effect.

import { type ControllerCommand, listReassignments, type MetadataImage } from '@tidemark/controller';
import type { BrokerId } from '@tidemark/core';
import type { CheckerName } from '../cluster/checkers/violations.ts';
import { acceptLosses } from '../cluster/faults/disk-replacements.ts';
import type { SimHost } from '../cluster/nodes/sim-host.ts';
import { shuffle } from '../cluster/shuffle.ts';
import { crashModes } from '../ports/state-after-crash.ts';
import { type Installation, type MixedCluster, partitionsIn } from './mixed-cluster.ts';

/** `auto.replica.repair.delay.ms` after the schedule. It is well above the time of a restart. */
export const REPAIR_DELAY_MS = 2_500;
/** The limit for a new topic or a failover, which may both need a new controller first, in ms. */
const PROMPT_MS = 2_000;
const DOWN_MS = 200;
const RING_TOPIC = 'ring';

export interface NewTopic {
  readonly name: string;
  readonly partitionCount: number;
  readonly configs?: Readonly<Record<string, string>>;
}

export class Operator {
  readonly #cluster: MixedCluster;

  constructor(cluster: MixedCluster) {
    this.#cluster = cluster;
  }

  get #image(): MetadataImage {
    return this.#cluster.image!;
  }

  /** Kills the process or cuts its power. */
  crash(host: SimHost): void {
    host.end(this.#cluster.prng.pick(['kill', ...crashModes]));
  }

  /** Whether a crash is a single one, which cannot continue a crash loop. */
  mayCrash(host: SimHost): boolean {
    return this.#cluster.uptimeMs(host) > 2 * REPAIR_DELAY_MS;
  }

  /** Installs the next process and ends the present one, mostly with a clean shutdown. */
  async stop(host: SimHost, next: Installation): Promise<void> {
    const cluster = this.#cluster;
    cluster.install(host, next);
    if (this.mayCrash(host) && cluster.prng.chance(3)) this.crash(host);
    await cluster.repeatUntil(
      'liveness',
      () => host.stop('kill'),
      () => (host.isUp && !cluster.hasStartedInstalled(host) ? `node ${host.id} to stop` : undefined),
    );
    await cluster.wait(DOWN_MS);
  }

  start(host: SimHost): Promise<void> {
    host.start();
    return this.#cluster.until('liveness', () => {
      const self = host.node?.serving?.node.self;
      return self !== undefined && this.#image.isActive(self) ? undefined : `node ${host.id} to start`;
    });
  }

  /** Waits until all running brokers are in sync. */
  catchUp(): Promise<void> {
    return this.#cluster.until('liveness', () => this.#missingReplica());
  }

  /** Waits until all moves have finished, and all brokers have their share of the replicas. */
  settle(): Promise<void> {
    return this.#cluster.until('repair-incomplete', () => {
      const image = this.#image;
      const [move] = listReassignments(image);
      const unfilled = image.brokers().find(({ awaitsReplicas }) => awaitsReplicas === true);
      return (
        this.#missingReplica() ??
        (move && `the move of ${move.topic}-${move.partition.partition}`) ??
        (unfilled && `broker ${unfilled.id} to be filled`)
      );
    });
  }

  /** With three replicas. */
  createTopic(topic: NewTopic, checker: CheckerName = 'liveness', limitMs?: number): Promise<void> {
    const configs = new Map(Object.entries(topic.configs ?? {}));
    return this.#create({ ...topic, replicationFactor: 3, assignments: [], configs }, checker, limitMs);
  }

  /** A new topic must be possible. The placement checks see where it goes. */
  async tryNewTopic(isPrompt: boolean): Promise<void> {
    const topic = { name: `new-${Math.floor(this.#cluster.nowMs)}`, partitionCount: 4 };
    await this.createTopic(topic, 'difference-blocks', isPrompt ? PROMPT_MS : undefined);
    await this.#deleteTopic(topic.name);
  }

  /** Crashes the broker. Its partitions must get other leaders. */
  async failOver(host: SimHost): Promise<void> {
    this.crash(host);
    const missing = (): string | undefined => {
      const found = partitionsIn(this.#image).find(({ leader }) => leader < 0 || leader === idOf(host));
      return found && `a leader of ${found.name} after the crash of node ${host.id}`;
    };
    await this.#cluster.until('difference-blocks', missing, PROMPT_MS);
  }

  /** Gives each broker a partition, and elects the preferred leaders. No broker may be passed over. */
  async useAllBrokers(): Promise<void> {
    const cluster = this.#cluster;
    const ids = cluster.world.hosts.map(idOf);
    const assignments = ids.map((_, partition) => ({
      partition,
      replicas: [0, 1, 2].map((step) => ids[(partition + step) % ids.length]!),
    }));
    await this.#deleteTopic(RING_TOPIC);
    const ring = {
      name: RING_TOPIC,
      partitionCount: -1,
      replicationFactor: -1,
      assignments,
      configs: new Map(),
    };
    await this.#create(ring, 'difference-blocks');
    await this.expectPreferredLeaders();
  }

  expectPreferredLeaders(): Promise<void> {
    return this.#cluster.repeatUntil(
      'difference-blocks',
      () => this.electPreferred(),
      () => {
        const found = partitionsIn(this.#image).find(({ leader, replicas }) => leader !== replicas[0]);
        return found && `broker ${found.replicas[0]} to lead ${found.name}`;
      },
    );
  }

  electPreferred(): void {
    this.#cluster.submit({ type: 'electLeaders', election: 'preferred' });
  }

  /** Starts to move any partition to three of these brokers. */
  move(hosts: readonly SimHost[]): void {
    const { prng } = this.#cluster;
    const { topic, partition } = prng.pick(partitionsIn(this.#image));
    const partitions = [{ topic, partition, replicas: shuffle(hosts, prng).slice(0, 3).map(idOf) }];
    this.#cluster.submit({ type: 'reassignPartitions', partitions, allowReplicationFactorChange: false });
  }

  setRepairDelay(): Promise<void> {
    const change = { name: 'auto.replica.repair.delay.ms', value: `${REPAIR_DELAY_MS}` };
    const resources = [{ resource: { type: 'broker', name: '' } as const, changes: [change] }];
    return this.#cluster.repeatUntil(
      'liveness',
      () => this.#cluster.submit({ type: 'alterConfigs', resources, validateOnly: false }),
      () => (this.#image.brokerConfigs('').has(change.name) ? undefined : change.name),
    );
  }

  #missingReplica(): string | undefined {
    const { world } = this.#cluster;
    acceptLosses(world);
    const running = world.hosts.filter(({ isUp }) => isUp).map(idOf);
    const found = partitionsIn(this.#image).find(
      ({ leader, replicas, isr }) =>
        leader < 0 || replicas.some((id) => running.includes(id) && !isr.includes(id)),
    );
    return (
      found &&
      `${found.name}, which has the replicas ${found.replicas.join()} and the ISR ${found.isr.join()}`
    );
  }

  #create(topic: CreatedTopic, checker: CheckerName, limitMs?: number): Promise<void> {
    return this.#cluster.repeatUntil(
      checker,
      () => this.#cluster.submit({ type: 'createTopics', topics: [topic], validateOnly: false }),
      () => (this.#cluster.image?.topicByName(topic.name) ? undefined : `the new topic ${topic.name}`),
      limitMs,
    );
  }

  #deleteTopic(name: string): Promise<void> {
    // By its ID, because a request that is late must not delete the next topic with this name.
    const topicId = this.#image.topicByName(name)?.id;
    return this.#cluster.repeatUntil(
      'liveness',
      () => this.#cluster.submit({ type: 'deleteTopics', topics: [{ topicId }] }),
      () => (topicId && this.#image.topicById(topicId) ? `the deletion of ${name}` : undefined),
    );
  }
}

type CreatedTopic = Extract<ControllerCommand, { type: 'createTopics' }>['topics'][number];

export const idOf = ({ id }: SimHost): BrokerId => id as number as BrokerId;
