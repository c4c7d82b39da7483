// A simulated application process: production clients with their own clock, which stops when the process
// ends. Errors thrown by their callbacks are bugs.

import { type ClientOptions } from '@tidemark/client';
import { drawClientRack } from '../cluster/nodes/racks.ts';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { NodeSimClock } from '../ports/node-sim-clock.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { describeError } from '../ports/stack-traces.ts';
import { type ClientNetwork } from './client-network.ts';

export class ClientProcess {
  readonly name: string;
  readonly clock: NodeSimClock;
  readonly options: ClientOptions;
  /** For `client.rack`. */
  readonly rack: string;

  constructor(world: SimWorld, network: ClientNetwork, name: string, prng: SimPrng) {
    this.name = name;
    this.rack = drawClientRack(world, prng);
    this.clock = new NodeSimClock(world.clock, {
      onError: (cause) =>
        world.violations.report('node-failed', `client ${name} threw: ${describeError(cause)}`),
    });
    this.options = {
      brokers: network.addresses,
      clock: this.clock,
      random: () => prng.below(2 ** 30) / 2 ** 30,
      // Brokers forward the identities of the clients of RecordService and QueueService.
      transport: network.transport(name, this.clock, name.startsWith('gateway') ? `User:${name}` : undefined),
    };
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(ms, resolve));
  }

  /** Stops the process. The system closes its connections. */
  kill(): void {
    this.clock.kill();
  }
}
