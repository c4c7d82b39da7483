// One machine of a site. Its volumes outlive its processes, and can be copied at any moment.

import { brokerConfigs, describeProblems, resolveConfig } from '@tidemark/config';
import type { MetadataImage } from '@tidemark/controller';
import type { Network, NodeId } from '@tidemark/core';
import { type NodeSettings, nodeSettings, openNode, type OpenNode } from '@tidemark/node';
import type { ReportViolation } from '../cluster/checkers/violations.ts';
import { failureOf, logOf } from '../cluster/nodes/production-node.ts';
import { simulatedBufferPool } from '../cluster/nodes/sim-buffers.ts';
import { withSmallReserve } from '../cluster/nodes/small-reserve.ts';
import { NodeSimClock } from '../ports/node-sim-clock.ts';
import type { SimClock } from '../ports/sim-clock.ts';
import { simCodecs } from '../ports/sim-codecs.ts';
import type { SimDisk } from '../ports/sim-disk.ts';
import type { SimKeyValueStore } from '../ports/sim-key-value.ts';
import type { SimNetwork } from '../ports/sim-network.ts';
import type { SimObjectStore } from '../ports/sim-object-store.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import { crashModes } from '../ports/state-after-crash.ts';
import { BROKER_SETTINGS } from './restore-options.ts';

export interface Volumes {
  readonly disk: SimDisk;
  readonly store: SimKeyValueStore;
}

export interface SiteNodeContext {
  readonly name: string;
  readonly clusterId: string;
  readonly clock: SimClock;
  readonly prng: SimPrng;
  readonly network: SimNetwork;
  readonly store: SimObjectStore;
  readonly report: ReportViolation;
  /** Called with each image of the controller. */
  readonly onImage: (image: MetadataImage) => void;
}

interface Process {
  readonly clock: NodeSimClock;
  readonly network: Network;
  node: OpenNode | undefined;
}

export const CONTROLLER_ID = 1;
const NO_CLIENTS = { stop: () => undefined, drained: () => Promise.resolve() };

export class SiteNode {
  readonly id: NodeId;
  readonly #context: SiteNodeContext;
  readonly #settings: NodeSettings;
  #volumes: Volumes;
  #process: Process | undefined;

  constructor(context: SiteNodeContext, id: number, roles: string, volumes: Volumes) {
    this.id = id as NodeId;
    this.#context = context;
    this.#volumes = volumes;
    this.#settings = settingsOf({ 'node.id': id, 'process.roles': roles, 'cluster.id': context.clusterId });
  }

  /** Undefined while it is down, starting or stopping. */
  get node(): OpenNode | undefined {
    return this.#process?.node;
  }

  /** Starts a process, unless there is one. */
  start(): void {
    if (this.#process !== undefined) return;
    const { name, prng, network, store: objectStore, report, onImage } = this.#context;
    const onFatal = (cause: unknown): void => {
      if (this.#process === process)
        report('node-failed', `node ${this.id} of ${name} ended: ${(cause as Error).stack ?? String(cause)}`);
    };
    const onFenced = (): void => {
      if (this.#process !== process) return;
      this.crash();
      this.start();
    };
    const clock = new NodeSimClock(this.#context.clock, { onError: onFatal });
    const process: Process = { clock, network: network.join(this.id), node: undefined };
    const options = { clock, prng: prng.fork('volumes') };
    const disk = this.#volumes.disk.fork('all', prng, options);
    const store = this.#volumes.store.fork('all', prng, options);
    const failure = failureOf({ onFenced, onFatal });
    clock.trace.note('start', name, this.id);
    this.#process = process;
    this.#volumes = { disk, store };
    openNode(
      {
        clock,
        disk,
        failure,
        codecs: simCodecs,
        prng: prng.fork('node'),
        directory: 'data',
        buffers: simulatedBufferPool(),
        objectStore: objectStore.client(clock),
        openStore: () => Promise.resolve(store),
        openNetwork: () => process.network,
        advertised: [{ name: 'PEER', kind: 'PEER', host: `node-${this.id}`, port: 9291 }],
        log: logOf({ clock, onFatal }, `${name} ${this.id}`),
        observer:
          this.id === CONTROLLER_ID ? { onMetadata: (metadata) => void metadata.onImage(onImage) } : {},
      },
      this.#settings,
    ).then(
      (node) => (process.node = node),
      (cause: unknown) => failure.raise(cause),
    );
  }

  /** A clean shutdown. A process that is still starting crashes instead. */
  async stop(): Promise<void> {
    const { node } = this;
    if (node !== undefined) {
      this.#process!.node = undefined;
      await node.close(NO_CLIENTS);
    }
    this.crash();
  }

  /** A power failure. */
  crash(): void {
    if (this.#process === undefined) return;
    this.#context.clock.trace.note('end', this.#context.name, this.id);
    this.#process.clock.kill();
    void this.#process.network.close();
    this.#process = undefined;
    this.#volumes = this.snapshot();
  }

  /** What a power failure at this moment would leave. */
  snapshot(): Volumes {
    const { prng } = this.#context;
    const mode = prng.pick(crashModes);
    return { disk: this.#volumes.disk.fork(mode, prng), store: this.#volumes.store.fork(mode, prng) };
  }

  /** For offline commands. The node must be down. */
  get metadataStore(): SimKeyValueStore {
    return this.#volumes.store;
  }
}

/** Objects have a few hundred bytes, and a page lists two. */
function settingsOf(own: Readonly<Record<string, string | number>>): NodeSettings {
  const file = Object.entries({ ...BROKER_SETTINGS, ...own })
    .map((entry) => entry.join('='))
    .join('\n');
  const resolved = resolveConfig(brokerConfigs, { file });
  if (!resolved.ok) throw new RangeError(describeProblems(resolved.problems));
  const usual = withSmallReserve(nodeSettings(resolved.config));
  return {
    ...usual,
    tiering: { ...usual.tiering, objectBytes: 600, blockBytes: 200, extentsPerPage: 2 },
    controlledShutdownMs: 1_000,
  };
}
