// The metadata commands of the tiering workload. Each is sent once to any node. The images show whether it
// took effect.

import type { MetadataNode } from '@tidemark/quorum';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import type { RemoteLog } from './remote-log-checks.ts';
import { type TieredTopicOptions, TOTAL_RETENTION, UNCLEAN_TOPIC } from './tiering-options.ts';

type Settings = Readonly<Record<string, string | number | boolean>>;

const TIMEOUT_MS = 500;
const NO_LOCAL_LIMITS = { 'local.retention.ms': -2, 'local.retention.bytes': -2 };
const LOCAL_LIMITS: readonly Settings[] = [
  { 'local.retention.bytes': 1 },
  { 'local.retention.bytes': 1_500 },
  { 'local.retention.ms': 300 },
];

const entriesOf = (settings: Settings) =>
  Object.entries(settings).map(([name, value]) => [name, String(value)] as const);

export class TieringAdmin {
  readonly #world: SimWorld;
  readonly #prng: SimPrng;

  constructor(world: SimWorld, prng: SimPrng) {
    this.#world = world;
    this.#prng = prng;
  }

  create({ name, partitions, retention }: TieredTopicOptions): void {
    const isUnclean = name === UNCLEAN_TOPIC;
    const configs = entriesOf({
      ...this.#uploading(),
      'retention.bytes': retention === 'bytes' ? TOTAL_RETENTION.bytes : -1,
      'retention.ms': retention === 'time' ? TOTAL_RETENTION.ms : -1,
      'unclean.leader.election.enable': isUnclean,
      'min.insync.replicas': isUnclean ? 1 : 2,
    });
    const topic = {
      name,
      partitionCount: partitions,
      replicationFactor: isUnclean ? 2 : 3,
      assignments: [],
      configs: new Map(configs),
    };
    void this.#anyNode()?.submit({ type: 'createTopics', topics: [topic], validateOnly: false }, TIMEOUT_MS);
  }

  /** For a topic of another workload, whose checkers expect no records to expire. */
  enable(name: string): void {
    this.#alter(name, {
      ...this.#uploading(),
      ...NO_LOCAL_LIMITS,
      'local.retention.bytes': 1,
      'retention.ms': -1,
    });
  }

  shortenInterval(name: string): void {
    this.#alter(name, { 'remote.upload.interval.ms': 100 });
  }

  change(name: string): void {
    const roll = this.#prng.below(12);
    if (roll === 0) this.delete(name);
    else if (roll < 3)
      this.#alter(name, { 'remote.storage.enable': false, 'remote.log.delete.on.disable': true });
    else if (roll < 6) this.#alter(name, { ...NO_LOCAL_LIMITS, 'remote.log.copy.disable': true });
    else this.#alter(name, this.#uploading());
  }

  delete(name: string): void {
    void this.#anyNode()?.submit({ type: 'deleteTopics', topics: [{ name }] }, TIMEOUT_MS);
  }

  /** Late duplicates of earlier commits. The network rarely delays one for long enough. */
  repeatCommits(commits: readonly RemoteLog[]): void {
    if (commits.length === 0) return;
    const changes = commits.map((log) => ({ ...log, next: log.state, startOffset: 0 }));
    void this.#anyNode()?.submit({ type: 'alterRemoteLogs', changes }, TIMEOUT_MS);
  }

  #uploading(): Settings {
    return {
      'remote.storage.enable': true,
      'remote.log.copy.disable': false,
      'remote.upload.interval.ms': this.#prng.pick([100, 500]),
      ...NO_LOCAL_LIMITS,
      ...this.#prng.pick(LOCAL_LIMITS),
    };
  }

  #alter(topic: string, settings: Settings): void {
    const changes = entriesOf(settings).map(([name, value]) => ({ name, value }));
    const resources = [{ resource: { type: 'topic', name: topic } as const, changes }];
    void this.#anyNode()?.submit({ type: 'alterConfigs', resources, validateOnly: false }, TIMEOUT_MS);
  }

  #anyNode(): MetadataNode | undefined {
    const { node, isPaused } = this.#prng.pick(this.#world.hosts);
    return isPaused ? undefined : node?.serving?.node.metadata;
  }
}
