// Moves partitions while their writers continue, and brokers lose power or stay away. A committed record that
// a leader has synced must survive, no running copy may give way to an absent one, and every move must end.
// The checks look only at logs and at the metadata, and share no code with the rule that they test.

import type { ControllerCommand, MetadataImage, PartitionImage } from '@tidemark/controller';
import type { LeaderEpoch, Offset, PartitionIndex } from '@tidemark/core';
import { readBatchHeader } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import type { SimPrng } from '../../ports/sim-prng.ts';
import { crashModes } from '../../ports/state-after-crash.ts';
import { batchOf } from '../loads/record-batch.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { shuffle } from '../shuffle.ts';

/** What the trial needs from `RepairTrial`, in whose cluster it runs. */
export interface MoveTrialSteps {
  readonly image: () => MetadataImage;
  readonly onImage: (listener: (image: MetadataImage) => void) => void;
  readonly submit: (command: ControllerCommand) => Promise<void>;
  /** Reports a violation if `missing` keeps returning a text. */
  readonly until: (missing: () => string | undefined) => Promise<void>;
  /** Kills one of the hosts, unless the quorum needs them all. */
  readonly loseOneOf: (hosts: readonly SimHost[]) => void;
  /** Starts the hosts that are down, and waits until all replicas are in sync and no move is left. */
  readonly heal: () => Promise<void>;
}

const WRITE_PAUSE_MS = 15;
/** Most moves take less time, so that power is also lost just after them. */
const MAX_POWER_LOSS_AFTER_MS = 150;

export async function runMoveTrial(world: SimWorld, steps: MoveTrialSteps, prng: SimPrng): Promise<void> {
  const rounds: readonly Round[] = [
    { replicaCount: 1, flushPolicy: 'os', fault: 'power' },
    { replicaCount: 1 + prng.below(3), flushPolicy: prng.pick(['ack', 'os'] as const), fault: 'power' },
    { replicaCount: 2 + prng.below(2), flushPolicy: prng.pick(['ack', 'os'] as const), fault: 'absence' },
  ];
  for (const [at, round] of rounds.entries()) {
    if (world.violations.first === undefined)
      await new MovedTopic(world, steps, prng, `moved${at}`).run(round);
  }
}

interface Round {
  readonly replicaCount: number;
  readonly flushPolicy: 'ack' | 'os';
  readonly fault: 'power' | 'absence';
}

class MovedTopic {
  readonly #world: SimWorld;
  readonly #steps: MoveTrialSteps;
  readonly #prng: SimPrng;
  readonly #name: string;
  /** The last committed record that a leader has synced. */
  #synced: { readonly offset: Offset; readonly epoch: LeaderEpoch | undefined } | undefined;
  #isWriting = true;

  constructor(world: SimWorld, steps: MoveTrialSteps, prng: SimPrng, name: string) {
    this.#world = world;
    this.#steps = steps;
    this.#prng = prng;
    this.#name = name;
  }

  async run(round: Round): Promise<void> {
    const { submit, until, heal } = this.#steps;
    const [receiver, ...others] = shuffle(this.#world.hosts, this.#prng);
    const holders = others.slice(0, round.replicaCount);
    const kept = holders.slice(1);
    const topic = {
      name: this.#name,
      partitionCount: 0,
      replicationFactor: 0,
      assignments: [{ partition: 0, replicas: holders.map(({ id }) => id) }],
      configs: new Map([['flush.policy', round.flushPolicy]]),
    };
    await submit({ type: 'createTopics', topics: [topic], validateOnly: false });
    this.#watchDrops();
    this.#write();
    await until(() => (this.#synced === undefined ? `a synced record in ${this.#name}` : undefined));
    if (round.fault === 'absence') {
      this.#steps.loseOneOf(kept);
      await until(() => (this.#isInSync(kept.filter(({ isUp }) => !isUp)) ? 'a fencing' : undefined));
    }
    const replicas = [receiver!, ...kept].map(({ id }) => id);
    const partitions = [{ topic: this.#name, partition: 0, replicas }];
    await submit({ type: 'reassignPartitions', partitions, allowReplicationFactorChange: false });
    if (round.fault === 'power') await this.#losePower(round, [receiver!, ...holders]);
    else if (this.#prng.chance(2)) await until(() => this.#move);
    else await until(() => (this.#isInSync([receiver!]) ? undefined : `the copy of ${this.#name}`));
    this.#isWriting = false;
    await heal();
    await until(() => this.#move ?? (this.#leader === undefined ? `a leader of ${this.#name}` : undefined));
    this.#checkSynced();
  }

  get #state(): PartitionImage | undefined {
    return this.#steps.image().topicByName(this.#name)?.partitions[0];
  }

  get #move(): string | undefined {
    const { addingReplicas, removingReplicas, isr } = this.#state!;
    if (addingReplicas.length + removingReplicas.length === 0) return undefined;
    return `the move of ${this.#name} from ${removingReplicas.join()} to ${addingReplicas.join()}, whose ISR is ${isr.join()}`;
  }

  get #leader(): Partition | undefined {
    if (this.#world.furthest() === undefined) return undefined;
    const state = this.#state;
    const host = this.#world.hosts.find(({ id }) => (id as number) === state?.leader);
    const replica = host?.node?.replicas?.partition(this.#name, 0 as PartitionIndex);
    return replica?.isLeader === true && replica.leaderEpoch === state?.leaderEpoch ? replica : undefined;
  }

  #isInSync(hosts: readonly SimHost[]): boolean {
    const isr: readonly number[] = this.#state!.isr;
    return hosts.some(({ id }) => isr.includes(id));
  }

  #write(): void {
    if (!this.#isWriting) return;
    this.#world.clock.after(WRITE_PAUSE_MS, () => this.#write());
    const leader = this.#leader;
    if (leader === undefined || leader.checkAppend('all') !== undefined) return;
    const offset = (Math.min(leader.highWatermark, leader.localLog.flushedOffset) - 1) as Offset;
    this.#checkSynced();
    if (offset > (this.#synced?.offset ?? -1))
      this.#synced = { offset, epoch: leader.localLog.epochAt(offset) };
    const bytes = batchOf(['moved'], {});
    leader.append(bytes, [{ at: 0, ...readBatchHeader(bytes) }]);
  }

  /** With `os` and several replicas, only one host fails, because the next leader need not have synced. */
  async #losePower({ replicaCount, flushPolicy }: Round, involved: readonly SimHost[]): Promise<void> {
    if (this.#prng.chance(2)) await this.#steps.until(() => this.#move);
    else await this.#world.clock.advance(this.#prng.below(MAX_POWER_LOSS_AFTER_MS));
    const mayAllFail = replicaCount === 1 || flushPolicy === 'ack';
    for (const host of mayAllFail ? involved : [this.#prng.pick(involved)])
      host.end(this.#prng.pick(crashModes));
  }

  #checkSynced(): void {
    const log = this.#leader?.localLog;
    if (this.#synced === undefined || log === undefined) return;
    const { offset, epoch } = this.#synced;
    if (offset < log.logEndOffset && log.epochAt(offset) === epoch) return;
    const what = `${this.#name} has lost offset ${offset} of epoch ${epoch}, which was committed and synced`;
    this.#world.violations.report('synced-record-lost', what);
  }

  #watchDrops(): void {
    let last = this.#steps.image();
    this.#steps.onImage((image) => {
      if (image.offset <= last.offset) return;
      const [before, after] = [last, image].map((each) => each.topicByName(this.#name)?.partitions[0]);
      last = image;
      if (before === undefined || after === undefined) return;
      const dropped = before.isr.find((id) => !after.replicas.includes(id) && image.isActive(id));
      const absent = after.replicas.find(
        (id) => before.replicas.includes(id) && !before.isr.includes(id) && !after.isr.includes(id),
      );
      if (dropped === undefined || absent === undefined) return;
      const what = `${this.#name} has dropped its in-sync replica on broker ${dropped}, although broker ${absent} is out of sync`;
      this.#world.violations.report('running-copy-dropped', what);
    });
  }
}
