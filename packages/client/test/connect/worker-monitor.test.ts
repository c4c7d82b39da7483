// How the outcomes of a worker's calls and runs determine its state.
import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import { nodeClock } from '@tidemark/grpc';
import { WorkerMonitor } from '../../src/connect/worker-status.ts';

function monitored() {
  let nowMs = 0;
  const monitor = new WorkerMonitor({ ...nodeClock, monotonicMs: () => nowMs });
  const loop = { handlers: { running: 0, abandoned: 0, isFull: false }, readError: undefined };
  return {
    monitor,
    stateAfter: (ms: number) => {
      nowMs += ms;
      return monitor.status(loop).state;
    },
    heartbeat: async () => {
      const response = Promise.resolve({ error: null });
      monitor.contact.watch(response);
      await response;
    },
  };
}

describe('the state of a worker', () => {
  it('is reconnecting after 10 s without a response, as from a frozen broker', async () => {
    const { monitor, stateAfter, heartbeat } = monitored();
    await heartbeat();
    monitor.contact.watch(new Promise(() => undefined));
    expect([stateAfter(10_000), stateAfter(1)]).to.deep.equal(['running', 'reconnecting']);
    await heartbeat();
    expect(stateAfter(0)).to.equal('running');
  });

  it('stays failed while a restarted run has not had the time to fail again', async () => {
    const { monitor, stateAfter, heartbeat } = monitored();
    monitor.runFailed(new TidemarkError('TRANSACTIONAL_ID_AUTHORIZATION_FAILED', 'no commit'));
    monitor.runStarted();
    await heartbeat();
    expect(stateAfter(3_000)).to.equal('failed');
    await heartbeat();
    expect(stateAfter(0)).to.equal('running');
  });
});
