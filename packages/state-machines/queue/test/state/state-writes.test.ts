// Runs `StateWrites` against a model of the event log and the coordinator, with writes that end in any order.
import { expect } from 'chai';
import fc from 'fast-check';
import { FieldWriter } from '@tidemark/codec';
import type { PartitionIndex, TopicId } from '@tidemark/core';
import {
  applyStateChange,
  CHECKPOINT_AFTER,
  decodeLoggedChange,
  encodeLoggedChange,
  SharePartition,
  StateRecovery,
  StateWrites,
  type LoggedChange,
  type PagedState,
  type StateAppend,
  type StateCheckpoint,
} from '@tidemark/queue';
import { Fixture, NEW, settings } from '../fixture.ts';

const RECORDS = 8;
const SOURCE = {
  topicId: 'AAAAAAAAAAAAAAAAAAAAAQ' as TopicId,
  partition: 0 as PartitionIndex,
  leaderEpoch: 1,
  stateEpoch: 3,
};

/** Checks what its caller was promised. */
type Waiter = () => void;

/** One word for each record. */
const statesIn = (records: SharePartition): string[] =>
  Array.from({ length: RECORDS }, (_, offset) => {
    const { member = '', deliveryCount } = records.describe(offset);
    return records.isFinished(offset) ? 'finished' : `${member}#${deliveryCount}`;
  });

class Leader {
  readonly fixture = new Fixture({ batchSize: 1, logEnd: RECORDS });
  readonly writes: StateWrites<Waiter>;
  readonly log: LoggedChange[] = [];
  readonly waiting = new Set<Waiter>();
  /** The state in memory at the beginning of each append. */
  readonly history = [statesIn(this.fixture.partition)];
  committedCount = 0;
  stored: PagedState = NEW;
  eventOffset = 0;
  pinnedFrom: number | undefined;
  append: StateAppend<Waiter> | undefined;
  checkpoint: StateCheckpoint<Waiter> | undefined;
  hasReopened = false;
  readonly #hasLog: boolean;

  constructor(hasLog: boolean) {
    this.#hasLog = hasLog;
    this.writes = new StateWrites(this.fixture.partition, hasLog ? 0 : undefined);
  }

  /** What a new leader would load now. */
  load({ withLog = true } = {}): string[] {
    const recovery = new StateRecovery(SOURCE.stateEpoch);
    if (withLog) recovery.add({ changes: this.log.slice(this.eventOffset), events: [] });
    return statesIn(
      new SharePartition(applyStateChange(this.stored, recovery.change), settings, this.fixture.time),
    );
  }

  request(kind: 'store' | 'checkpoint', lingerMs = 0): void {
    const { length } = this.history;
    const waiter = (): void => {
      if (!this.hasReopened)
        expect(this.history.slice(length)).to.deep.include(this.load({ withLog: kind === 'store' }));
    };
    this.waiting.add(waiter);
    this.writes[kind](waiter, this.fixture.nowMs + lingerMs);
  }

  reopen(offset: number, rewinds: boolean): void {
    if (!this.fixture.partition.isFinished(offset)) return;
    const waiter = (): void => {
      expect(this.load()).to.deep.equal(this.load({ withLog: false }));
      expect(this.load()[offset]).to.equal('#0');
    };
    this.waiting.add(waiter);
    this.writes.reopen(
      waiter,
      { offsets: [offset], rewindOffset: rewinds ? offset : undefined },
      this.fixture.nowMs,
    );
  }

  togglePin(): void {
    // The event of the pinned job follows the running append.
    const offset = this.log.length + (this.append?.change === undefined ? 0 : 1);
    this.pinnedFrom = this.pinnedFrom === undefined && this.#hasLog ? offset : undefined;
    this.request('store');
  }

  /** Begins an append that is due, or commits the running one. */
  stepAppend(): void {
    const { append, writes, fixture, log } = this;
    if (append === undefined) {
      if (writes.appendDueMs > fixture.nowMs) return;
      this.history.push(statesIn(fixture.partition));
      this.append = writes.beginAppend(fixture.time, this.pinnedFrom);
      return;
    }
    if (this.#hasLog && append.change !== undefined)
      log.push(
        decodeLoggedChange(
          encodeLoggedChange({ ...SOURCE, ...append.change }, new FieldWriter()),
        ) as LoggedChange,
      );
    this.append = undefined;
    this.committedCount += 1;
    writes.endAppend(this.#hasLog ? log.length : undefined, fixture.nowMs);
    this.#answer(append.waiters);
  }

  stepCheckpoint(): void {
    const { checkpoint, writes, fixture } = this;
    if (checkpoint === undefined) {
      if (writes.checkpointDueMs <= fixture.nowMs) this.checkpoint = writes.beginCheckpoint(fixture.nowMs);
      return;
    }
    this.checkpoint = undefined;
    this.stored = applyStateChange(this.stored, checkpoint.change);
    this.eventOffset = checkpoint.change?.eventOffset ?? this.eventOffset;
    this.hasReopened ||= checkpoint.isLast;
    writes.endCheckpoint();
    this.#answer(checkpoint.waiters);
  }

  check(): void {
    if (this.hasReopened) return;
    const committed = this.history.slice(0, this.committedCount + 1);
    expect(committed, 'the checkpoint is not ahead').to.deep.include(this.load({ withLog: false }));
    if (this.#hasLog) expect(this.load(), 'a new leader has all appends').to.deep.equal(committed.at(-1));
    expect(this.eventOffset, 'a new leader finds the pins').to.be.at.most(this.pinnedFrom ?? this.log.length);
  }

  settle(): void {
    for (let step = 0; step < 8; step++) {
      this.stepAppend();
      this.stepCheckpoint();
    }
  }

  #answer(waiters: readonly Waiter[]): void {
    for (const waiter of waiters) {
      expect(this.waiting.delete(waiter), 'a waiter is answered once').to.equal(true);
      waiter();
    }
  }
}

const STEPS = {
  fetch: (leader) => leader.fixture.fetch('a', { batches: 4 }),
  accept: (leader, offset) => leader.fixture.say('a', 'accept', 0, offset),
  acceptOne: (leader, offset) => leader.fixture.say('a', 'accept', offset),
  fail: (leader, offset) => leader.fixture.say('a', 'fail', offset),
  store: (leader, offset) => leader.request('store', offset < 6 ? 0 : 10),
  checkpoint: (leader) => leader.request('checkpoint'),
  reopen: (leader, offset) => leader.reopen(offset, offset % 2 === 0),
  pin: (leader) => leader.togglePin(),
  wait: (leader, offset) => leader.fixture.pass(offset * 1_000),
  stepAppend: (leader) => leader.stepAppend(),
  stepCheckpoint: (leader) => leader.stepCheckpoint(),
} satisfies Record<string, (leader: Leader, offset: number) => unknown>;

const names = fc.constantFrom(...(Object.keys(STEPS) as (keyof typeof STEPS)[]), 'stepAppend', 'stepAppend');
const steps = fc.array(fc.tuple(names, fc.nat(RECORDS - 1)), { maxLength: 80, size: 'max' });

function afterAnySteps(finish: (leader: Leader) => void): void {
  const property = fc.property(fc.boolean(), steps, (hasLog, list) => {
    const leader = new Leader(hasLog);
    for (const [name, offset] of list) {
      STEPS[name](leader, offset);
      if (name.startsWith('step')) leader.check();
    }
    finish(leader);
  });
  fc.assert(property, { numRuns: 200 });
}

describe('the writes of a share partition', () => {
  it('keep what they have confirmed, and return each other waiter once when they are closed', () =>
    afterAnySteps(({ writes, append, checkpoint, waiting }) => {
      const left = [...writes.close(), ...(append?.waiters ?? []), ...(checkpoint?.waiters ?? [])];
      expect(left).to.have.members([...waiting]);
    }));

  it('answer every waiter, and come to rest with a complete checkpoint @extended', () =>
    afterAnySteps((leader) => {
      if (leader.pinnedFrom !== undefined) leader.togglePin();
      for (let round = 0; round < 2; round++) {
        leader.fixture.nowMs += CHECKPOINT_AFTER.ms;
        leader.settle();
      }
      if (!leader.hasReopened) expect(leader.waiting.size).to.equal(0);
      expect(leader.eventOffset).to.equal(leader.log.length);
      expect([leader.writes.appendDueMs, leader.writes.checkpointDueMs]).to.deep.equal([Infinity, Infinity]);
    }));

  it('need a checkpoint only after some time, or after many events', () => {
    const { writes, fixture } = new Leader(true);
    const dueTimes = [1, CHECKPOINT_AFTER.offsets, CHECKPOINT_AFTER.offsets + 1].map((endOffset) => {
      writes.store(() => undefined, 0);
      writes.beginAppend(fixture.time, undefined);
      writes.endAppend(endOffset, 0);
      return writes.checkpointDueMs;
    });
    expect(dueTimes).to.deep.equal([CHECKPOINT_AFTER.ms, CHECKPOINT_AFTER.ms, 0]);
  });
});

describe('the recovery of a share partition', () => {
  it('ignores the records of other state epochs, and keeps the events that the last record does not reflect', () => {
    const recovery = new StateRecovery(SOURCE.stateEpoch);
    const change = { ...SOURCE, startOffset: 5, completeCount: 0, batches: [], eventOffset: 2 };
    recovery.add({ changes: [], events: [{ eventOffset: 1 }, { eventOffset: 2 }] });
    recovery.add({ changes: [change, { ...change, stateEpoch: 2, startOffset: 9 }], events: [] });
    expect([recovery.change, recovery.events]).to.deep.equal([change, [{ eventOffset: 2 }]]);
  });
});
