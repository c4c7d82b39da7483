// Requests take time, and a heavy client offers a broker several times what it can do. While there are
// faults, the floods are short, and brokers also refuse random calls of all other clients.
//
// The run ends with a longer flood of a healthy cluster. It must fence no broker and keep the controller. The
// broker must keep working, refuse the rest instead of letting it expire, and serve a light client.

import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { watchAccusations } from '../cluster/faults/busy-trial.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import { ApplicationLoad, unless, type ApplicationLoadOptions } from './application-load.ts';
import type { ClientNetwork } from './client-network.ts';
import { flood, type FloodOptions, type FloodResult } from './flood.ts';
import { checkAccountsEnd } from './memory-checks.ts';

export interface OverloadOptions extends ApplicationLoadOptions {
  /** The offered load, as a multiple of what a broker can do. */
  readonly factor: number;
  /** While there are faults, one in this number of calls is refused. */
  readonly refusalOneIn: number;
}

const HEAVY = 'gateway-heavy';
const LIGHT = 'gateway-light';
const topicOf = (client: string): string => `${JOB_TOPIC_PREFIX}${client}`;
const REQUEST_MS = 0.1;
/** A call of the heavy client is slow, so that a run needs few of them. */
const HEAVY_MS = 8;
const TIMEOUT_MS = 2_000;
const LIGHT_TIMEOUT_MS = 1_000;
const TRIAL_MS = 2_000;
/** The time in which the last effects of the faults end. */
const QUIET_MS = 1_500;
/** The broker must spend at least this part of the trial on calls that succeed. */
const MIN_USEFUL_PART = 0.5;

export class OverloadLoad extends ApplicationLoad {
  readonly clients = [HEAVY];
  readonly #factor: number;

  constructor(world: SimWorld, network: ClientNetwork, options: OverloadOptions, prng: SimPrng) {
    super(world, network, options, prng);
    this.#factor = options.factor;
    const refusals = prng.fork('refusals');
    network.costs = {
      requestMs: (client) => (client === HEAVY ? HEAVY_MS : REQUEST_MS),
      isRefused: () => !this.faultsStopped && refusals.chance(options.refusalOneIn),
    };
  }

  start(): void {
    this.track('the floods of the heavy client', this.#run());
  }

  async #run(): Promise<void> {
    const operator = this.process('overload-operator');
    const admin = this.admin(operator);
    for (const client of [HEAVY, LIGHT]) {
      const topic = { name: topicOf(client), partitions: this.options.partitions };
      await this.until(operator, () => admin.topics.create(topic).catch(unless('TOPIC_ALREADY_EXISTS')));
    }
    while (!this.faultsStopped) {
      await this.#flood(this.prng.pick(this.network.addresses), 100 + this.prng.below(400));
      await operator.pause(this.prng.below(this.options.workerMs));
    }
  }

  /** Call this when the cluster has healed. */
  async runTrial(): Promise<void> {
    const { world, prng } = this;
    const { clock, hosts, violations } = world;
    await clock.advance(QUIET_MS);
    const target = (prng.chance(2) ? world.leader() : undefined) ?? prng.pick(hosts);
    const address = this.network.addresses[hosts.indexOf(target)]!;
    const floods = Promise.all([
      this.#flood(address, TRIAL_MS),
      this.#write(LIGHT, { address, callsPerSecond: 10, timeoutMs: LIGHT_TIMEOUT_MS, forMs: TRIAL_MS }),
    ]);
    await watchAccusations(world)('a flood of calls', TRIAL_MS + QUIET_MS);
    const [heavy, light] = await clock.settle(floods);
    if (light.refused.length + light.failed.length > 0)
      violations.report('starved-client', `beside a flood, the light client had ${describe(light)}`);
    if (heavy.stored.length * HEAVY_MS < MIN_USEFUL_PART * TRIAL_MS || heavy.failed.length > 0)
      violations.report('overload-collapse', `at ${this.#factor} times the capacity: ${describe(heavy)}`);
    await clock.settle(checkAccountsEnd(world, this.process('overload-operator'), [HEAVY, LIGHT]));
  }

  #flood(address: string, forMs: number): Promise<FloodResult> {
    const callsPerSecond = (this.#factor * 1_000) / HEAVY_MS;
    return this.#write(HEAVY, { address, callsPerSecond, timeoutMs: TIMEOUT_MS, forMs });
  }

  #write(client: string, options: Omit<FloodOptions, 'topic' | 'valueBytes'>): Promise<FloodResult> {
    return flood(this.process(client), { ...options, topic: topicOf(client), valueBytes: 0 });
  }
}

const describe = ({ stored, refused, failed }: FloodResult): string =>
  `${stored.length} successful, ${refused.length} refused and ${failed.length} failed calls`;
