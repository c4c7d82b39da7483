// What the loads that behave like applications have in common: processes, calls that are repeated, and tasks
// that must end.

import { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import type { ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';

export interface ApplicationLoadOptions {
  readonly partitions: number;
  /** Average time between two writes of a producer, in ms. */
  readonly pauseMs: number;
  /** Average lifetime of a worker, in ms. */
  readonly workerMs: number;
}

export const CLIENT_CONFIG = { 'request.timeout.ms': 1_000 };

export abstract class ApplicationLoad {
  /** The names of the processes whose connections get faults. */
  abstract readonly clients: readonly string[];
  protected readonly world: SimWorld;
  protected readonly network: ClientNetwork;
  protected readonly options: ApplicationLoadOptions;
  protected readonly prng: SimPrng;
  protected faultsStopped = false;
  readonly #running = new Set<string>();

  constructor(world: SimWorld, network: ClientNetwork, options: ApplicationLoadOptions, prng: SimPrng) {
    this.world = world;
    this.network = network;
    this.options = options;
    this.prng = prng;
  }

  abstract start(): void;

  stopFaults(): void {
    this.faultsStopped = true;
  }

  /** A task that has not ended yet, or undefined. */
  get missing(): string | undefined {
    return this.#running.values().next().value;
  }

  protected track(what: string, task: Promise<void>): void {
    this.#running.add(what);
    void task.then(() => this.#running.delete(what));
  }

  protected process(name: string): ClientProcess {
    const prng = this.prng.fork(`${name} ${this.prng.below(2 ** 30)}`);
    return new ClientProcess(this.world, this.network, name, prng);
  }

  protected admin({ options }: ClientProcess, namespace?: string): Admin {
    return new Admin({
      ...options,
      namespace,
      config: { ...CLIENT_CONFIG, 'default.api.timeout.ms': 3_000 },
    });
  }

  /** Repeats the call until it succeeds. */
  protected async until<T>(process: ClientProcess, call: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        this.note(error);
        await process.pause(200);
      }
    }
  }

  protected note(error: unknown): void {
    this.world.clock.trace.note('application error', String(error));
  }
}

/** Ignores the error that an earlier attempt of the call causes. */
export const unless =
  (name: string) =>
  (error: unknown): void => {
    if (!(error instanceof TidemarkError) || error.error !== name) throw error;
  };
