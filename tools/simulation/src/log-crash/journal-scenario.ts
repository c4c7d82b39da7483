// A story of a folder whose logs share a small journal: two ordinary logs, an urgent one, a compacted one and
// a thinned one. Each log has the story and the model of a single log. Appends to the others arrive during
// every step. The steps are dealt from a shuffled deck, so even a short story has each kind.

import { invariant, topicIdFromBytes, type TopicId } from '@tidemark/core';
import type { LogConfig } from '@tidemark/log';
import type { DiskOperation } from '../ports/disk-step.ts';
import type { SimClock } from '../ports/sim-clock.ts';
import { defaultLatencyMs, type SimDisk } from '../ports/sim-disk.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import { compactedScenarioConfig, CompactionScenario } from './compaction-scenario.ts';
import type { FolderExpectation } from './journal-checks.ts';
import type { JournalSituation } from './journal-situations.ts';
import { LogScenario } from './log-scenario.ts';
import { scenarioConfig } from './scenario-log.ts';
import { JOURNAL_PATH, SharedFolder, SharedLog, URGENT_PARTITION } from './shared-folder.ts';
import { thinnedScenarioConfig, ThinningScenario } from './thinning-scenario.ts';

const DECK = [
  'burst',
  'any',
  'any',
  'any',
  'roll',
  'truncate',
  'restart elsewhere',
  'reopen',
  'expire',
  'recreate',
  'recreate with another ID',
  'compact',
  'thin',
  'checkpoint',
  'restart',
  'fill the disk',
] as const;
export type JournalStep = (typeof DECK)[number];

const ORDINARY = ['a-0', 'b-0'];
const LOG_CONFIG: LogConfig = { ...scenarioConfig('ack'), segmentMs: 1_000 };
/** Longer than `retention.ms`, and than the wait before another journal is created. */
const LONG_WAIT_MS = 61_000;
/** Longer than any disk operations of a step take. */
const IDLE_MS = 400;

/** Some syncs are so slow that the ring fills up in the meantime. */
export function unevenLatencyMs(operation: DiskOperation, bytes: number, prng: SimPrng): number {
  return operation === 'sync' && prng.chance(8) ? 18 : defaultLatencyMs(operation, bytes, prng);
}

interface Member {
  readonly access: SharedLog;
  readonly scenario: LogScenario;
  /** A member takes appends only while it is open. */
  state: 'closed' | 'open' | 'deleting';
}

export class JournalScenario {
  readonly folder: SharedFolder;
  /** The changes that have met a log with records that were durable only in the journal. */
  readonly situations = new Set<JournalSituation>();
  readonly #disk: SimDisk;
  readonly #clock: SimClock;
  readonly #prng: SimPrng;
  /** The ordinary logs, followed by the urgent one. */
  readonly #members: Member[];
  readonly #compactedLog: SharedLog;
  readonly #compacted: CompactionScenario;
  readonly #thinnedLog: SharedLog;
  readonly #thinned: ThinningScenario;
  readonly #allSteps: readonly JournalStep[];
  #deck: JournalStep[] = [];
  #isInterrupted = false;

  constructor(disk: SimDisk, clock: SimClock, prng: SimPrng, steps: readonly JournalStep[] = DECK) {
    this.folder = new SharedFolder(disk, clock, prng.fork('folder'));
    this.#disk = disk;
    this.#clock = clock;
    this.#prng = prng;
    this.#allSteps = steps;
    this.#members = [...ORDINARY, URGENT_PARTITION].map((name) => this.#newMember(name));
    this.#compactedLog = this.#newLog('compacted-0', compactedScenarioConfig);
    this.#compacted = new CompactionScenario(() => this.#openCompacted(), clock, prng.fork('compacted'));
    this.#thinnedLog = this.#newLog('thinned-0', thinnedScenarioConfig);
    this.#thinned = new ThinningScenario(this.#thinnedLog, clock);
  }

  /** A step has failed after which the content of a log is unknown until it is recovered. */
  get isInterrupted(): boolean {
    return this.#isInterrupted || this.#members.some(({ scenario }) => scenario.isInterrupted);
  }

  get batchCount(): number {
    return this.#members.reduce((sum, { scenario }) => sum + scenario.model.batches.length, 0);
  }

  /** Records what the logs currently promise, and returns it. */
  expectation(): FolderExpectation {
    return {
      wallMs: this.#clock.wallMs(),
      dense: this.#members.map(({ access, scenario, state }) => {
        scenario.listen();
        const expected = scenario.model.expectation();
        return { ...access.partition, expected, isDeleting: state === 'deleting' };
      }),
      sparse: [
        { ...this.#compactedLog.partition, expected: this.#compacted.expectation() },
        { ...this.#thinnedLog.partition, expected: this.#thinned.expectation() },
      ],
    };
  }

  async open(): Promise<void> {
    await this.#clock.settle(this.folder.open());
    for (const member of this.#members) await this.#openMember(member);
    await this.#clock.settle(this.#compacted.open());
    await this.#clock.settle(this.#thinnedLog.open());
    // The first append creates the journal.
    await this.#acknowledge(this.#members[0]!);
    await this.#acknowledge(this.#members[0]!);
    await this.#clock.advance(IDLE_MS);
  }

  async step(): Promise<void> {
    if (this.#deck.length === 0) this.#deck = [...this.#allSteps];
    const step = this.#deck.splice(this.#prng.below(this.#deck.length), 1)[0]!;
    this.#appendSoon(3, 12);
    await this.#run(step, this.#prng.below(ORDINARY.length));
    this.folder.checkOnline();
    const urgent = this.#members.at(-1)!.access.log!;
    invariant(urgent.flushedOffset === urgent.syncedOffset, 'the urgent log does not use the journal');
  }

  /** Waits for all steps in progress, after which every written record must be acknowledged. */
  async quiet(): Promise<void> {
    await this.#clock.advance(IDLE_MS);
    if (!this.folder.isOffline) {
      for (const { log } of [
        ...this.#members.map(({ access }) => access),
        this.#compactedLog,
        this.#thinnedLog,
      ])
        invariant(log?.flushedOffset === log?.logEndOffset, 'no append hangs', { name: log?.name });
    }
    for (const { scenario } of this.#members) await scenario.quiet();
  }

  async #run(step: JournalStep, index: number): Promise<unknown> {
    const member = this.#members[index]!;
    switch (step) {
      case 'burst':
        this.#appendSoon(45, 70);
        return this.#clock.advance(70);
      case 'any':
        return this.#members[this.#prng.below(this.#members.length)]!.scenario.step();
      case 'roll':
        await this.#clock.advance(LOG_CONFIG.segmentMs + IDLE_MS);
        return this.#acknowledge(member);
      case 'truncate':
      case 'restart elsewhere':
      case 'reopen':
        await this.#prepare(step, member);
        await member.scenario.step(step);
        return this.#acknowledge(member);
      case 'expire':
        await this.#prepare(step, member);
        await this.#clock.advance(LONG_WAIT_MS);
        await member.scenario.step('retention');
        return this.#acknowledge(member);
      case 'recreate':
      case 'recreate with another ID':
        await this.#prepare(step, member);
        await this.#uninterrupted(() => this.#recreate(index, step === 'recreate'));
        return this.#acknowledge(this.#members[index]!);
      case 'compact':
        return this.#uninterrupted(() => this.#compact());
      case 'thin':
        return this.#uninterrupted(() => this.#thin());
      case 'checkpoint':
        return this.#clock.settle(this.folder.logManager.checkpoint());
      case 'restart':
        await this.#prepare(step, member);
        return this.#uninterrupted(() => this.#restart());
      case 'fill the disk':
        return this.#failJournalWrite(member);
    }
  }

  #appendSoon(count: number, withinMs: number): void {
    for (let made = 0; made < count; made++) {
      // The urgent log gets the fewest appends.
      const index = this.#prng.below(2 * this.#members.length - 1) % this.#members.length;
      this.#clock.after(this.#prng.below(withinMs * 10) / 10, () => {
        const { scenario, state } = this.#members[index]!;
        if (state === 'open') scenario.appendMeanwhile();
      });
    }
  }

  /** Appends a batch, and waits for a few syncs at most until it is acknowledged. */
  async #acknowledge({ scenario, access }: Member): Promise<void> {
    scenario.appendMeanwhile();
    await scenario.quiet();
    const { logEndOffset } = access.log!;
    for (let waitedMs = 0; waitedMs < IDLE_MS && access.log!.flushedOffset < logEndOffset; waitedMs++)
      await this.#clock.advance(1);
  }

  /** Gives the log records that are durable only in the journal, if a few appends achieve that. */
  async #prepare(situation: JournalSituation, member: Member): Promise<void> {
    const log = member.access.log!;
    for (let attempt = 0; attempt < 4; attempt++) {
      await this.#acknowledge(member);
      if (log.flushedOffset === log.syncedOffset) continue;
      this.situations.add(situation);
      return;
    }
  }

  async #recreate(index: number, keepsTopicId: boolean): Promise<void> {
    const old = this.#members[index]!;
    const { name, topicId } = old.access.partition;
    old.scenario.appendMeanwhile();
    old.state = 'deleting';
    await this.#clock.settle(this.folder.logManager.deletePartition(name));
    this.folder.checkOnline();
    const member = this.#newMember(name, keepsTopicId ? topicId : undefined);
    this.#members[index] = member;
    await this.#openMember(member);
    await this.#acknowledge(member);
  }

  async #compact(): Promise<void> {
    await this.#appendSlowly(() => this.#compacted.run('append'));
    for (const step of ['flush', 'checkpoint', 'clean']) await this.#compacted.run(step);
  }

  async #thin(): Promise<void> {
    await this.#appendSlowly(() => this.#clock.settle(this.#thinned.append()));
    await this.#clock.settle(this.#thinned.thin());
  }

  /** Appends to a new segment use the journal only after its first sync. */
  async #appendSlowly(append: () => Promise<void>): Promise<void> {
    await append();
    await this.#clock.advance(IDLE_MS);
    for (let count = 0; count < 3; count++) await append();
  }

  async #restart(): Promise<void> {
    for (const member of this.#members) member.state = 'closed';
    for (const { scenario } of this.#members) await scenario.quiet();
    await this.#clock.settle(this.folder.logManager.close());
    this.folder.checkOnline();
    this.expectation();
    invariant(!this.#hasJournal, 'a clean shutdown removes the journal');
    await this.open();
  }

  /** A copy-on-write file system can be too full to overwrite a file. The journal is then created again. */
  async #failJournalWrite(member: Member): Promise<void> {
    this.#disk.inject({ error: 'ENOSPC', operation: 'write', path: (path) => path === JOURNAL_PATH });
    if (!(await this.#appendUntil(member, () => !this.#hasJournal))) return;
    await this.#clock.advance(LONG_WAIT_MS);
    if (await this.#appendUntil(member, () => this.#hasJournal)) await this.#prepare('second file', member);
  }

  get #hasJournal(): boolean {
    return this.#disk.contents().has(JOURNAL_PATH);
  }

  /** Gives up after a few appends. */
  async #appendUntil(member: Member, isReached: () => boolean): Promise<boolean> {
    for (let attempt = 0; attempt < 5; attempt++) {
      await this.#acknowledge(member);
      await this.#clock.advance(IDLE_MS);
      if (isReached()) return true;
    }
    return false;
  }

  async #uninterrupted(work: () => Promise<void>): Promise<void> {
    this.#isInterrupted = true;
    await work();
    this.#isInterrupted = false;
  }

  async #openMember(member: Member): Promise<void> {
    await this.#clock.settle(member.access.open());
    member.state = 'open';
  }

  /** A checkpoint of the compacted log also rolls it, and leaves the entries of the journal in place. */
  async #openCompacted() {
    const log = await this.#compactedLog.open();
    const logManager = {
      checkpoint: () => log.prepareCleaning(),
      cleanNext: this.folder.logManager.cleanNext.bind(this.folder.logManager),
      close: () => log.close(),
    };
    return { log, logManager };
  }

  #newMember(name: string, topicId?: TopicId): Member {
    const access = this.#newLog(name, LOG_CONFIG, topicId);
    const scenario = new LogScenario(access, this.#clock, this.#prng.fork(`${name} ${this.#prng.uint32()}`));
    return { access, scenario, state: 'closed' };
  }

  #newLog(name: string, config: LogConfig, topicId = topicIdFromBytes(this.#prng.bytes(16))): SharedLog {
    return new SharedLog(this.folder, { name, topicId, config });
  }
}
