// Ends some runs, after everything has healed. First all disks hang at once, and no node may withdraw. Then
// the disk of one leader hangs. The other nodes must take over and acknowledge commands and records while it
// still hangs, and the node must return afterwards.

import { type NodeId } from '@tidemark/core';
import { type SimPrng } from '../../ports/sim-prng.ts';
import { partitionStatesOf, RECORD_TOPIC } from '../checkers/replica-checks.ts';
import { type RecordLoad } from '../loads/record-load.ts';
import { type HangScope, type SimHost } from '../nodes/sim-host.ts';
import { type SimWorld } from '../nodes/sim-world.ts';
import { DISK_HANG_TIMEOUT_MS } from '../nodes/simulated-settings.ts';
import { waitUntilAllBrokersServe } from './reachability-trial.ts';

/** Without `reads`: a node that reads nothing is right not to notice. */
const SCOPES: readonly HangScope[] = ['syncs', 'writes', 'log', 'store', 'everything'];
const SLICE_MS = 20;
const COMMAND_TIMEOUT_MS = 500;
/** The store is written up to a second after a change. Then come the timeout, an election and a session. */
const REPLACED_WITHIN_MS = 3_000 + DISK_HANG_TIMEOUT_MS;
const PROGRESS_WITHIN_MS = 5_000;
/** Longer than the longest time that a node waits before it returns. */
const RETURN_WITHIN_MS = 20 * DISK_HANG_TIMEOUT_MS;

export class HangingDiskTrial {
  readonly #world: SimWorld;
  readonly #records: RecordLoad;
  readonly #prng: SimPrng;
  #commands = 0;
  #isCommandPending = false;
  #acknowledgedCommands = 0;

  constructor(world: SimWorld, records: RecordLoad, prng: SimPrng) {
    this.#world = world;
    this.#records = records;
    this.#prng = prng;
  }

  async run(): Promise<void> {
    await this.#allReturn();
    if (this.#isGoing()) await this.#hangAll();
    if (this.#isGoing()) await this.#allReturn();
    if (this.#isGoing()) await this.#hangOne();
  }

  #isGoing(): boolean {
    return this.#world.violations.first === undefined;
  }

  async #allReturn(): Promise<void> {
    const { hosts, clock } = this.#world;
    await this.#until(RETURN_WITHIN_MS, 'after its disk works again', () => {
      const host = hosts.find(isWithdrawn);
      return host && `node ${host.id} to return`;
    });
    // Sessions that were not extended can still expire, and recent stalls are forgotten.
    await clock.advance(1_000);
    if (this.#isGoing()) await waitUntilAllBrokersServe(this.#world);
  }

  async #hangAll(): Promise<void> {
    const { hosts, clock, violations } = this.#world;
    for (const host of hosts) host.hangDisk('syncs');
    await clock.advance(2 * DISK_HANG_TIMEOUT_MS);
    const withdrawn = hosts.find(isWithdrawn);
    if (withdrawn !== undefined) {
      violations.report('healthy-broker-fenced', `node ${withdrawn.id} withdrew although all disks hang`);
    }
    for (const host of hosts) host.releaseDisk();
  }

  async #hangOne(): Promise<void> {
    const victim = this.#victim();
    if (victim === undefined) return;
    const scope = SCOPES[this.#prng.below(SCOPES.length)]!;
    const when = `while ${scope} of node ${victim.id} hang`;
    victim.hangDisk(scope);
    this.#records.produceOnce();
    await this.#until(REPLACED_WITHIN_MS, when, () => {
      this.#sendCommand(victim);
      return this.#heldRole(victim);
    });
    const before = this.#acknowledgedCommands;
    this.#records.produceOnce();
    await this.#until(PROGRESS_WITHIN_MS, when, () => {
      const role = this.#heldRole(victim);
      if (role !== undefined)
        this.#world.violations.report('hanging-disk', `${when}, the run waits for ${role} again`);
      if (this.#acknowledgedCommands > before) return this.#records.unacknowledged;
      this.#sendCommand(victim);
      return 'a command';
    });
    victim.releaseDisk();
    await this.#allReturn();
    await this.#until(PROGRESS_WITHIN_MS, 'after the disk works again', () => this.#records.missing);
  }

  /**
   * The active controller or the leader of a partition. Undefined if earlier faults have left too few voters
   * to do without it.
   */
  #victim(): SimHost | undefined {
    const world = this.#world;
    const [partitionState] = partitionStatesOf(world, RECORD_TOPIC);
    const victim = this.#prng.chance(2) ? world.leader() : world.host(partitionState?.leader as NodeId);
    const voters = world.voters();
    return voters.length > 2 || !voters.some(({ nodeId }) => nodeId === victim?.id) ? victim : undefined;
  }

  #heldRole(victim: SimHost): string | undefined {
    if (this.#world.leader() === victim) return 'another controller';
    return this.#world.furthest()?.isFenced(victim.id) === true ? undefined : 'the broker to be fenced';
  }

  #sendCommand(victim: SimHost): void {
    const node = this.#world.hosts.find((host) => host !== victim)?.node;
    if (this.#isCommandPending || node === undefined) return;
    this.#isCommandPending = true;
    void node.createTopic(`hanging-${++this.#commands}`, 1, 1, COMMAND_TIMEOUT_MS).then(({ ok }) => {
      if (ok) this.#acknowledgedCommands += 1;
      this.#world.clock.after(10 * SLICE_MS, () => (this.#isCommandPending = false));
    });
  }

  /** Reports a violation unless `missing` returns undefined within `limitMs`. */
  async #until(limitMs: number, when: string, missing: () => string | undefined): Promise<void> {
    const { clock, violations } = this.#world;
    const endMs = clock.monotonicMs() + limitMs;
    for (let what = missing(); what !== undefined && this.#isGoing(); what = missing()) {
      if (clock.monotonicMs() >= endMs) {
        violations.report('hanging-disk', `${when}, the run has waited ${limitMs} ms for ${what}`);
      }
      await clock.advance(SLICE_MS);
    }
  }
}

const isWithdrawn = ({ node }: SimHost): boolean => node?.serving?.node.disk.isWithdrawn === true;
