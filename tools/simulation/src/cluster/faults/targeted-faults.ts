// Faults that wait for a specific moment. Each one targets a mistake that random faults rarely reveal. After
// `end` no targeted fault is injected.

import { type NodeId } from '@tidemark/core';
import { type SimPrng } from '../../ports/sim-prng.ts';
import { type Fault } from './faults.ts';
import { partitionStatesOf, RECORD_TOPIC } from '../checkers/replica-checks.ts';
import { raftMessageTypes, type SimHost } from '../nodes/sim-host.ts';
import { type SimWorld } from '../nodes/sim-world.ts';

type FaultOf<T extends Fault['type']> = Fault & { readonly type: T };

/** Downtime in milliseconds, unless the schedule defines it. */
const RESTART_MS = 20;
/** How long to wait for a snapshot after its receiver is back, in milliseconds. */
const LISTEN_MS = 1_500;
const RECORD_FILE = new RegExp(`/${RECORD_TOPIC}-\\d+/`);

export class TargetedFaults {
  readonly #world: SimWorld;
  readonly #traps = new Set<() => void>();
  #isClosed = false;

  constructor(world: SimWorld) {
    this.#world = world;
  }

  end(): void {
    this.#isClosed = true;
    for (const untrap of this.#traps) untrap();
  }

  /**
   * Causes a power failure right after a message was sent. Everything that the message promised must be on
   * disk.
   */
  crashAfterSend(fault: FaultOf<'crash-after-send'>): () => void {
    const { clock, hosts } = this.#world;
    let { skip } = fault;
    const strike = (sender: SimHost): void => {
      if (this.#isClosed) return;
      const victims = fault.victims === 'all' ? hosts : [sender];
      for (const host of victims) host.end('nothing');
      // Restart quickly, while others still rely on the message.
      clock.after(1, () => this.#start(victims));
    };
    const untrap = this.#onSend((sender, type) => {
      if (type !== raftMessageTypes[fault.message] || skip-- > 0) return;
      untrap();
      clock.after(fault.delayMs, () => strike(sender));
    });
    const leader = fault.election ? this.#world.leader() : undefined;
    leader?.end('kill');
    return () => {
      untrap();
      leader?.start();
    };
  }

  /**
   * Makes the next sync of a replica fail. A replica that treats the data as durable is detected after its
   * restart.
   */
  failSync({ skip, forMs, mode, victims }: FaultOf<'failed-sync'>, prng: SimPrng): void {
    const { clock, hosts } = this.#world;
    const partitionStates = partitionStatesOf(this.#world, RECORD_TOPIC);
    const partitionState = partitionStates[prng.below(Math.max(1, partitionStates.length))];
    const id = partitionState?.replicas[prng.below(partitionState.replicas.length)];
    const host = hosts.find((each) => (each.id as number) === id);
    const onStrike = (): void => {
      clock.after(forMs, () => {
        if (this.#isClosed || host === undefined) return;
        const ended = victims === 'all' ? hosts : [host];
        for (const each of ended) each.end(mode);
        host.clearFaults();
        clock.after(RESTART_MS, () => this.#start(ended));
      });
    };
    const path = (name: string): boolean => RECORD_FILE.test(name);
    host?.inject({ operation: 'sync', path, error: 'EIO', skip, onStrike }, false);
  }

  /**
   * Restarts an ended host so that it cannot reach the leaders of its partitions. Its earlier incarnation was
   * in sync a moment ago. The leaders must distinguish the two by the metadata alone.
   */
  returnAlone(host: SimHost, cutMs: number): void {
    const { clock, network } = this.#world;
    const leaders = new Set(
      partitionStatesOf(this.#world, RECORD_TOPIC).map(({ leader }) => leader as NodeId),
    );
    // The host needs the controller to return at all.
    leaders.delete(this.#world.leader()?.id ?? host.id);
    leaders.delete(host.id);
    if (this.#isClosed) leaders.clear();
    for (const leader of leaders) network.block(host.id, leader);
    host.start();
    clock.after(cutMs, () => {
      for (const leader of leaders) network.unblock(host.id, leader);
    });
  }

  /**
   * Keeps a host down until the leader's log no longer has its next entries. The snapshot that brings it up
   * to date is delivered a second time later.
   */
  lateSnapshot(host: SimHost, awayMs: number): void {
    const { clock, network } = this.#world;
    host.end('kill');
    clock.after(awayMs, () => {
      if (!this.#isClosed) host.start();
    });
    const untrap = this.#onSend((_, type) => {
      if (type !== raftMessageTypes.snapshot) return;
      // Only for this message, which is sent right after this callback.
      const usual = network.faults;
      const twice = { dropOneIn: 0, duplicateOneIn: 1, reorderOneIn: 0 };
      network.faults = twice;
      clock.after(0, () => {
        if (network.faults === twice) network.faults = usual;
      });
    });
    clock.after(awayMs + LISTEN_MS, untrap);
  }

  #start(hosts: readonly SimHost[]): void {
    for (const host of hosts) host.start();
  }

  #onSend(trap: (host: SimHost, type: number) => void): () => void {
    const stop = this.#world.onSend(trap);
    const untrap = (): void => {
      stop();
      this.#traps.delete(untrap);
    };
    this.#traps.add(untrap);
    return untrap;
  }
}
