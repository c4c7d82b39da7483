// A simulated cluster in which each broker has its own file and version. It remembers which files each broker
// was given, and lets time pass while the checks of the run observe it.

import type { ControllerCommand, MetadataImage } from '@tidemark/controller';
import type { CheckerName } from '../cluster/checkers/violations.ts';
import { metadataOf } from '../cluster/nodes/production-image.ts';
import { nodeFactoryFor } from '../cluster/nodes/production-node.ts';
import { type ClusterVariant, clusterVariantOf } from '../cluster/nodes/production-variant.ts';
import type { SimHost } from '../cluster/nodes/sim-host.ts';
import { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { NodeEnv, SimulatedNode } from '../cluster/nodes/simulated-node.ts';
import { scenarioForSeed } from '../cluster/run-seed.ts';
import { SimPrng } from '../ports/sim-prng.ts';
import { type BrokerFile, linesOf } from './broker-files.ts';
import { MAX_NEWCOMERS, type MixedScenario } from './mixed-options.ts';

export const VOTERS = 3;
export const COMMAND_TIMEOUT_MS = 500;
const STEP_MS = 20;
const LIVENESS_MS = 30_000;

/** What the operator has installed on a host for its next process. */
export interface Installation {
  readonly file: BrokerFile;
  /** The highest level of `metadata.version`. */
  readonly level: number;
}

interface StartedProcess {
  readonly installation: Installation;
  readonly atMs: number;
}

/** Thrown by every wait after a violation, to end the episode. */
export class RunFailed extends Error {}

export class MixedCluster {
  readonly world: SimWorld;
  readonly prng: SimPrng;
  /** Hosts that have not joined. They are not in `world.hosts`, so no fault starts them. */
  readonly spareHosts: SimHost[];
  /** Monotonic time at which the schedule ends. */
  healingAtMs = 0;
  readonly #variant: ClusterVariant;
  readonly #repairDelayMs: number;
  readonly #installations = new Map<number, Installation>();
  readonly #processes = new Map<number, StartedProcess>();
  /** For each broker and file, the metadata offset from which a later file has replaced it. */
  readonly #replacedAt = new Map<number, Map<BrokerFile, number>>();
  readonly #observers: (() => void)[] = [];
  #image: MetadataImage | undefined;

  constructor(seed: number, { founders, repairDelayMs }: MixedScenario) {
    const { loads } = scenarioForSeed(seed);
    this.#variant = {
      ...clusterVariantOf(seed, { ...loads, isLean: true }),
      recordSegmentBytes: 1_024,
      hasCleanup: true,
      followsDefaults: true,
    };
    this.#repairDelayMs = repairDelayMs;
    this.prng = new SimPrng(seed).fork('operator');
    this.world = new SimWorld({
      seed,
      voters: VOTERS,
      observers: founders + MAX_NEWCOMERS - VOTERS,
      factory: (env) => this.#open(env),
    });
    this.spareHosts = this.world.hosts.splice(founders);
    this.world.onImage((view) => {
      if (view.offset > (this.#image?.offset ?? -1)) this.#image = metadataOf(view);
    });
  }

  /** The newest image that any node has had. Undefined before the first election. */
  get image(): MetadataImage | undefined {
    return this.#image;
  }

  get nowMs(): number {
    return this.world.clock.monotonicMs();
  }

  install({ id }: SimHost, installation: Installation): void {
    this.world.clock.trace.note('install', id, installation.level, [...installation.file].join());
    this.#installations.set(id, installation);
  }

  /** Whether the latest process of the host has started with what is installed there. */
  hasStartedInstalled({ id }: SimHost): boolean {
    return this.#processes.get(id)?.installation === this.#installations.get(id);
  }

  uptimeMs({ id }: SimHost): number {
    return this.nowMs - this.#processes.get(id)!.atMs;
  }

  /** The files that a node with this image may take for that of the broker. */
  filesOf(broker: number, { offset }: MetadataImage): readonly BrokerFile[] {
    const files = [...(this.#replacedAt.get(broker) ?? [])];
    return files.filter(([, replacedAt]) => replacedAt > offset).map(([file]) => file);
  }

  onStep(observer: () => void): void {
    this.#observers.push(observer);
  }

  async wait(ms: number): Promise<void> {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      await this.world.clock.advance(STEP_MS);
      this.#retireFiles();
      for (const observer of this.#observers) observer();
      if (this.world.violations.first !== undefined) throw new RunFailed();
    }
  }

  /** Waits until nothing is `missing`. The limit counts from the end of the schedule at the earliest. */
  async until(checker: CheckerName, missing: () => string | undefined, limitMs = LIVENESS_MS): Promise<void> {
    const endMs = Math.max(this.nowMs, this.healingAtMs) + limitMs;
    for (let what = missing(); what !== undefined; what = missing()) {
      if (this.nowMs >= endMs)
        this.world.violations.report(checker, `the run has waited ${limitMs} ms for ${what}`);
      await this.wait(STEP_MS);
    }
  }

  /** Like `until`, but repeats `action` meanwhile. */
  repeatUntil(
    checker: CheckerName,
    action: () => void,
    missing: () => string | undefined,
    limitMs?: number,
  ): Promise<void> {
    let dueMs = 0;
    const attempt = (): string | undefined => {
      const what = missing();
      if (what === undefined || this.nowMs < dueMs) return what;
      dueMs = this.nowMs + COMMAND_TIMEOUT_MS / 2;
      action();
      return what;
    };
    return this.until(checker, attempt, limitMs);
  }

  /** Sends the command once, through any node. The images show whether it took effect. */
  submit(command: ControllerCommand): void {
    const { node, isPaused } = this.prng.pick(this.world.hosts);
    if (!isPaused) void node?.serving?.node.metadata.submit(command, COMMAND_TIMEOUT_MS);
  }

  #open(env: NodeEnv): Promise<SimulatedNode> {
    const { nodeId } = env.self;
    const installation = this.#installations.get(nodeId)!;
    const { file, level } = installation;
    this.#processes.set(nodeId, { installation, atMs: this.nowMs });
    this.#replacedAt.set(nodeId, new Map(this.#replacedAt.get(nodeId)).set(file, Infinity));
    return nodeFactoryFor({
      ...this.#variant,
      highestLevel: level,
      hasKafkaListener: !file.has('no-kafka-listener'),
      brokerSettings: [...linesOf(file), `auto.replica.repair.delay.ms=${this.#repairDelayMs}`],
      configs: new Map(),
    })(env);
  }

  /** A broker serves clients only after it was unfenced. From then on, its earlier files must not count. */
  #retireFiles(): void {
    for (const { id, node } of this.world.hosts) {
      if (node?.serving === undefined) continue;
      const files = this.#replacedAt.get(id)!;
      const { file: present } = this.#processes.get(id)!.installation;
      if (!this.#image!.isActive(node.serving.node.self)) continue;
      for (const [file, replacedAt] of files)
        if (file !== present && replacedAt === Infinity) files.set(file, this.#image!.offset);
    }
  }
}

/** All partitions, each with its topic and its name. */
export function partitionsIn(image: MetadataImage) {
  return [...image.topics()].flatMap(({ id, name, partitions }) =>
    partitions.map((each) => ({ ...each, topicId: id, topic: name, name: `${name}-${each.partition}` })),
  );
}

/** The brokers that have a replica. */
export function holdersIn(image: MetadataImage): ReadonlySet<number> {
  const holders = new Set<number>();
  for (const { partitions } of image.topics())
    for (const { replicas } of partitions) for (const id of replicas) holders.add(id);
  return holders;
}
