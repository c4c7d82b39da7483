// Follows the `WrongClockTrial`. Most or all clocks jump ahead by a month while none, some or all of the
// nodes are stopped, and then nodes restart. The checks know only the real time and the start offsets of the
// logs: a record that is kept for a day must stay, one that is kept for a second must go, and the first must
// go too once an operator has accepted the time.

import { isFailure, type TopicName } from '@tidemark/core';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { ClockTrial, DAY_MS, MONTH_MS, SETTLE_MS } from './clock-trial.ts';

const KEPT = 'kept-for-a-day' as TopicName;
const BRIEF = 'kept-for-a-second' as TopicName;

/** Unlike other simulated topics, these have their real retention. */
export const CLOCK_JUMP_TOPICS: readonly string[] = [KEPT, BRIEF];

export class ClockJumpTrial extends ClockTrial {
  readonly #prng: SimPrng;
  #isAccepted = false;

  constructor(world: SimWorld, prng: SimPrng) {
    super(world, prng.below(world.hosts.length), 'clock-jump');
    this.#prng = prng;
  }

  async run(): Promise<void> {
    const { hosts } = this;
    await this.createTopic(KEPT, new Map([['retention.ms', `${DAY_MS}`]]));
    await this.createTopic(BRIEF, new Map([['retention.ms', '1000']]));
    await this.write(KEPT);
    const jumping = this.#prng.below(2) === 0 ? hosts : hosts.slice(0, (hosts.length >> 1) + 1);
    await this.#restart(this.#pick([[], this.#anyHost(), hosts]), async () => {
      for (const host of jumping) host.resetClock(MONTH_MS);
      await this.#pause(this.#prng.below(SETTLE_MS));
    });
    await this.#pause(SETTLE_MS);
    for (const restarted of [this.#pick([this.#anyHost(), this.#controller()]), hosts])
      await this.#restart(restarted);
    // The clock of a producer may or may not have jumped. After a stop of all nodes, the skipped time also
    // includes up to a minute before the stop, and the stop itself.
    for (const aheadMs of [-120_000, MONTH_MS]) {
      await this.write(BRIEF, [], aheadMs);
      await this.until('the expiry of a record whose time has really passed', () => this.#hasExpired(BRIEF));
    }

    this.#isAccepted = true;
    await this.#restart(this.#withoutNeededVoters(this.#pick([[], this.#anyHost()])), () =>
      this.until('the acceptance of the time', () => this.#accept()),
    );
    await this.#restart(this.#pick([[], this.#controller(), hosts]));
    await this.until('the expiry of a record after the time was accepted', () => this.#hasExpired(KEPT));
  }

  protected async check(): Promise<void> {
    if (this.#isAccepted) return;
    if ((await this.#countExpired(KEPT)) > 0) this.report('a record has expired a day early');
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#prng.below(choices.length)]!;
  }

  #anyHost(): readonly SimHost[] {
    return [this.#pick(this.hosts)];
  }

  /** The faults of a run can leave fewer than three voters, and each of these is needed for a controller. */
  #withoutNeededVoters(hosts: readonly SimHost[]): readonly SimHost[] {
    const voters = this.#controller()[0]?.node?.serving?.node.metadata.quorum.voters ?? [];
    return voters.length >= 3 ? hosts : hosts.filter(({ id }) => voters.every(({ nodeId }) => nodeId !== id));
  }

  #controller(): readonly SimHost[] {
    return this.hosts.filter(({ node }) => node?.serving?.node.metadata.isActive);
  }

  /** The number of replicas from which retention would now remove all records. */
  async #countExpired(topic: TopicName): Promise<number> {
    let count = 0;
    for (const host of this.hosts) {
      const log = this.logOn(host, topic);
      if (log === undefined || log.logEndOffset === 0) continue;
      const expired = log.expiredSegments(host.clusterWallMs(), log.logEndOffset);
      const { endOffset } = await this.world.clock.settle(expired);
      if (Math.max(endOffset, log.logStartOffset) === log.logEndOffset) count += 1;
    }
    return count;
  }

  async #hasExpired(topic: TopicName): Promise<boolean> {
    return (await this.#countExpired(topic)) === this.hosts.length;
  }

  #pause(durationMs: number): Promise<void> {
    const { clock } = this.world;
    const endMs = clock.monotonicMs() + durationMs;
    return this.until('a pause', () => clock.monotonicMs() >= endMs);
  }

  async #restart(hosts: readonly SimHost[], meanwhile?: () => Promise<void>): Promise<void> {
    for (const host of hosts) host.end('kill');
    await meanwhile?.();
    for (const host of hosts) host.start();
    await this.until('a restart', () => hosts.every(({ node }) => node?.serving !== undefined));
  }

  async #accept(): Promise<boolean> {
    const accepting = this.#controller()[0]?.node?.serving?.node.clocks.acceptTime();
    return accepting !== undefined && !isFailure(await this.world.clock.settle(accepting));
  }
}

/** Does what an operator does who has corrected the clocks, and finds that they have jumped ahead. */
export function acceptCorrectedClocks(world: SimWorld): void {
  const node = world.leader()?.node?.serving?.node;
  if (node?.metadata.isActive === true && node.clock.jump !== undefined) void node.clocks.acceptTime();
}
