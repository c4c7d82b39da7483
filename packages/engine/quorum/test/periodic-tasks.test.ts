import { expect } from 'chai';
import { brokerConfigs, resolveConfig, type BrokerConfig } from '@tidemark/config';
import {
  applyRecords,
  BrokerSessions,
  dueTasks,
  MetadataImage,
  type ControllerCommand,
  type PeriodicTaskState,
  type MetadataRecord,
} from '@tidemark/controller';
import { failure, topicIdFromBytes, type BrokerEpoch, type BrokerId, type Failure } from '@tidemark/core';
import { PeriodicTasks, type DueTasksProvider } from '@tidemark/quorum';
import { SimClock, SimPrng } from '@tidemark/simulation';

const UUID = topicIdFromBytes(new Uint8Array(16));
const COMMIT_MS = 3;

function defaults(): BrokerConfig {
  const resolved = resolveConfig(brokerConfigs, { file: '' });
  if (!resolved.ok) throw new Error('the defaults are refused');
  return resolved.config;
}

const fence = (id: number): ControllerCommand => ({
  type: 'fenceBroker',
  brokerId: id as BrokerId,
  brokerEpoch: 0 as BrokerEpoch,
});

const registration = (id: number): MetadataRecord => ({
  type: 'registerBroker',
  brokerId: id as BrokerId,
  brokerEpoch: 0 as BrokerEpoch,
  incarnationId: UUID,
  directoryId: UUID,
  rack: '',
  endpoints: [],
  fenced: false,
});

/** The environment of an active controller. `plan` returns its periodic tasks. */
function world(plan: DueTasksProvider) {
  const clock = new SimClock();
  const sessions = new BrokerSessions(9000);
  const listeners = new Set<() => void>();
  const all = {
    clock,
    sessions,
    listeners,
    image: MetadataImage.empty(),
    submitted: [] as { readonly atMs: number; readonly command: ControllerCommand }[],
    requestedMs: [] as number[],
    states: [] as PeriodicTaskState[],
    failures: [] as string[],
    fatal: [] as unknown[],
    underWay: 0,
    respond: (): object | Failure => ({}),
    /** Commits records. */
    change: (...records: MetadataRecord[]): void => {
      const made: MetadataRecord[] = records.length > 0 ? records : [{ type: 'cluster', clusterId: 'c' }];
      all.image = applyRecords(all.image, made, all.image.offset + 1);
      for (const listener of [...listeners]) listener();
    },
  };
  const periodicTasks = new PeriodicTasks({
    periodicTasks: (image, view, nowMs, config, state) => {
      all.requestedMs.push(nowMs);
      all.states.push(state);
      return plan(image, view, nowMs, config, state);
    },
    config: defaults(),
    sessions,
    image: () => all.image,
    onImage: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    submit: (command) => {
      expect(all.underWay++, 'commands under way').to.equal(0);
      all.submitted.push({ atMs: clock.monotonicMs(), command });
      const response = all.respond();
      return new Promise((resolve) => {
        clock.after(COMMIT_MS, () => {
          all.underWay -= 1;
          resolve(response);
        });
      });
    },
    clock,
    prng: new SimPrng(1),
    onFailure: (_command, cause) => all.failures.push(cause.error),
    onFatal: (cause) => all.fatal.push(cause),
  });
  return Object.assign(all, { periodicTasks });
}

const NOTHING = (nextAtMs = Infinity, balanceAtMs?: number) => ({
  commands: [] as readonly ControllerCommand[],
  nextAtMs,
  state: { balanceAtMs },
});

describe('PeriodicTasks', () => {
  it('runs when it is activated and at its next deadline', async () => {
    const all = world((_image, _sessions, nowMs) => NOTHING(nowMs < 500 ? 500 : Infinity));
    await all.clock.advance(100);
    all.periodicTasks.activate(100);
    expect(all.periodicTasks.isActive).to.equal(true);
    await all.clock.runUntilIdle();
    expect(all.requestedMs).to.deep.equal([100, 500]);
  });

  it('runs at once when a session ends early, unless it is inactive', async () => {
    const all = world(() => NOTHING(9000));
    all.periodicTasks.runSoon();
    await all.clock.advance(100);
    expect(all.requestedMs).to.deep.equal([]);
    all.periodicTasks.activate(100);
    await all.clock.advance(400);
    all.periodicTasks.runSoon();
    await all.clock.advance(100);
    expect(all.requestedMs).to.deep.equal([100, 500]);
  });

  it('runs once for many metadata changes', async () => {
    const all = world(() => NOTHING());
    all.periodicTasks.activate(0);
    await all.clock.advance(100);
    for (let change = 0; change < 100; change++) all.change();
    await all.clock.advance(100);
    expect(all.requestedMs).to.deep.equal([0, 100]);
    for (let change = 0; change < 100; change++) {
      all.change();
      await all.clock.advance(1);
    }
    expect(all.requestedMs.length, 'over 100 ms of changes').to.be.within(15, 24);
  });

  it('submits commands one at a time and runs again at once if requested', async () => {
    const all = world((image, _sessions, nowMs) =>
      image.offset < 5 ? { ...NOTHING(nowMs), commands: [fence(1), fence(2)] } : NOTHING(),
    );
    all.respond = () => {
      all.change();
      return {};
    };
    all.periodicTasks.activate(0);
    await all.clock.runUntilIdle();
    const sentMs = all.submitted.map(({ atMs }) => atMs);
    expect(sentMs).to.deep.equal([0, 3, 6, 9, 12, 15]);
    expect(all.submitted.map(({ command }) => command)).to.deep.equal(
      [1, 2, 1, 2, 1, 2].map((id) => fence(id)),
    );
  });

  it('runs again soon if something else changed during a round', async () => {
    const all = world(() =>
      all.requestedMs.length === 1 ? { ...NOTHING(), commands: [fence(1)] } : NOTHING(),
    );
    all.clock.after(1, () => all.change());
    all.periodicTasks.activate(0);
    await all.clock.runUntilIdle();
    expect(all.requestedMs).to.deep.equal([0, 5]);
  });

  it('stops at once, even within a round', async () => {
    const all = world((_image, _sessions, nowMs) => ({
      ...NOTHING(nowMs + 50),
      commands: [fence(1), fence(2)],
    }));
    all.periodicTasks.activate(0);
    await all.clock.advance(1);
    all.periodicTasks.deactivate();
    all.periodicTasks.deactivate();
    expect([all.periodicTasks.isActive, all.listeners.size]).to.deep.equal([false, 0]);
    all.change();
    await all.clock.runUntilIdle();
    expect([all.submitted.length, all.requestedMs.length]).to.deep.equal([1, 1]);
  });

  it('starts from the beginning when it is activated again, and ignores earlier responses', async () => {
    const all = world((_image, _sessions, nowMs) => ({
      ...NOTHING(Infinity, nowMs),
      commands: [fence(1), fence(2)],
    }));
    all.respond = () => failure('NOT_CONTROLLER');
    all.periodicTasks.activate(0);
    await all.clock.advance(1);
    all.respond = () => {
      all.change();
      return {};
    };
    all.periodicTasks.deactivate();
    await all.clock.advance(COMMIT_MS);
    all.periodicTasks.activate(4);
    await all.clock.advance(8);
    expect(all.submitted.map(({ atMs }) => atMs)).to.deep.equal([0, 4, 7, 10]);
    expect(all.failures).to.deep.equal([]);
    expect(all.states.slice(0, 3).map(({ balanceAtMs }) => balanceAtMs)).to.deep.equal([
      undefined,
      undefined,
      4,
    ]);
  });

  it('continues after a rejected command and retries with exponential backoff', async () => {
    const all = world(() => ({ ...NOTHING(Infinity, 1), commands: [fence(1), fence(2)] }));
    all.respond = () => failure('STALE_BROKER_EPOCH');
    all.periodicTasks.activate(0);
    await all.clock.advance(10_000);
    expect(all.submitted.slice(0, 2).map(({ command }) => command)).to.deep.equal([fence(1), fence(2)]);
    expect(all.requestedMs.length).to.be.within(12, 18);
    expect(all.requestedMs.at(-1)! - all.requestedMs.at(-2)!).to.be.within(800, 1210);
    expect(all.failures.length).to.equal(all.submitted.length);
    expect(
      all.states.every(({ balanceAtMs }) => balanceAtMs === undefined),
      'incomplete work is not recorded',
    ).to.equal(true);
  });

  it('skips the rest of a round if no command can be decided', async () => {
    const all = world(() => ({ ...NOTHING(), commands: [fence(1), fence(2)] }));
    all.respond = () => failure('THROTTLING_QUOTA_EXCEEDED');
    all.periodicTasks.activate(0);
    await all.clock.advance(1000);
    expect(new Set(all.submitted.map(({ command }) => command)).size).to.equal(all.submitted.length);
    expect(all.submitted).not.to.have.length(0);
    expect(all.submitted.every(({ command }) => 'brokerId' in command && command.brokerId === 1)).to.equal(
      true,
    );
  });

  it('is not triggered by changes during its backoff, nor repeatedly by commands without effect', async () => {
    const all = world((_image, _sessions, nowMs) => ({ ...NOTHING(nowMs), commands: [fence(1)] }));
    all.periodicTasks.activate(0);
    await all.clock.advance(10_000);
    expect(all.requestedMs.length, 'without effect').to.be.within(12, 18);
    const requested = all.requestedMs.length;
    all.respond = () => failure('KAFKA_STORAGE_ERROR');
    for (let change = 0; change < 1000; change++) {
      all.change();
      await all.clock.advance(10);
    }
    expect(all.requestedMs.length - requested, 'over ten seconds of changes').to.be.within(8, 18);
  });

  it('reports a bug in the periodic tasks to the process', async () => {
    const all = world(() => {
      throw new Error('a bug');
    });
    all.periodicTasks.activate(0);
    await all.clock.runUntilIdle();
    expect(String(all.fatal)).to.equal('Error: a bug');
  });

  it('fences a broker exactly when its session expires, with the real periodic tasks', async () => {
    const all = world(dueTasks);
    all.change(registration(1), registration(2));
    all.sessions.reset(all.image, 0);
    all.respond = () => {
      all.change({
        type: 'brokerChange',
        brokerId: 2 as BrokerId,
        brokerEpoch: 0 as BrokerEpoch,
        fenced: true,
      });
      return { fenced: true };
    };
    all.periodicTasks.activate(0);
    for (let second = 1; second <= 12; second++) {
      await all.clock.advance(1000);
      all.sessions.touch(1 as BrokerId, 0 as BrokerEpoch, all.clock.monotonicMs());
    }
    expect(all.submitted).to.deep.equal([{ atMs: 9000, command: fence(2) }]);
    expect(all.requestedMs.length, 'about once a second, for the impairments').to.be.below(15);
  });
});
