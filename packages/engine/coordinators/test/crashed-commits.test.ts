// The open transaction of a crashed process ends with its session, and that of a slow one does not.
import { expect } from 'chai';
import { commitScenario, type CommitScenario } from '@tidemark/simulation/fixtures';

/**
 * Calls `crash` once `act` has written to `mails`, and returns how long a request to that queue and `find`
 * take then.
 */
async function delayAfterCrash(s: CommitScenario, act: () => unknown, crash: () => void): Promise<number> {
  const mails = s.tidemark.queue('mails');
  mails.process(() => 'sent');
  await mails.request('first');
  let hasCrashed = false;
  s.fixture.onCommitted((topic) => {
    if (topic !== 'mails' || hasCrashed) return;
    hasCrashed = true;
    crash();
  });
  act();
  await s.fixture.until(() => hasCrashed);
  return s.tookMs(() => Promise.all([mails.request('other'), s.orders.find('a')]));
}

describe('a crashed commit delays others by less than 3 s', () => {
  commitScenario('if its worker is frozen, which then completes the job', async (s) => {
    const { clock } = s.work().process;
    expect(
      await delayAfterCrash(
        s,
        () => s.add('a'),
        () => clock.pause(),
      ),
    ).to.be.within(1_000, 2_000);
    clock.resume();
    await s.expectCompletedOnce('a');
  });

  commitScenario('in addFlow @extended', async (s) => {
    const { process, tidemark } = s.start('uploader');
    const add = () => tidemark.addFlow({ queue: 'orders', children: [{ queue: 'mails' }] });
    expect(await delayAfterCrash(s, add, () => process.kill())).to.be.within(1_000, 2_000);
  });

  commitScenario('in a transaction, which a frozen process repeats @extended', async (s, fixture) => {
    const { process, tidemark } = s.start('writer');
    let committed: Promise<unknown> | undefined;
    const commit = () =>
      (committed = tidemark.transaction((transaction) => tidemark.queue('mails').add(7, { transaction })));
    expect(await delayAfterCrash(s, commit, () => process.clock.pause())).to.be.within(1_000, 2_000);
    process.clock.resume();
    await committed;
    expect(await fixture.values('mails')).to.deep.equal(['"first"', '"other"', '7']);
  });

  for (const at of [0, 1, 2]) {
    commitScenario(
      `in broker ${at + 1}, which serves the stream of the worker @extended`,
      async (s, { hosts, network }) => {
        await s.orders.add('a', { id: 'a' });
        let stream: ReturnType<CommitScenario['workOnStream']> | undefined;
        const crash = (): void => void s.fixture.pause(0).then(() => hosts[at]!.end('kill'));
        const work = () => (stream = s.workOnStream('mails', network.addresses[at]));
        expect(await delayAfterCrash(s, work, crash)).to.be.below(3_000);
        stream!.worker.connect(network.addresses[(at + 1) % 3]!);
        await s.expectCompletedOnce('a');
      },
    );
  }
});

describe('a commit that takes longer than its session @extended', () => {
  commitScenario('succeeds in its first transaction', async (s, fixture) => {
    await fixture.configureGroup('orders', { 'share.record.lock.duration.ms': '30000' });
    s.work();
    await s.add('a');
    await s.expectCompleted('a');
    fixture.setRoundTrips({ clientMs: 1_200 });
    await s.add('b');
    await fixture.pause(8_000);
    fixture.setRoundTrips({});
    await s.expectCompletedOnce('b');
    expect((await fixture.records('mails')).map(({ offset }) => offset)).to.deep.equal([0, 2]);
  });
});
