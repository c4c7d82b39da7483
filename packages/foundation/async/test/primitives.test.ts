import { expect } from 'chai';
import { deferred, Mutex, withTimeout } from '@tidemark/async';
import { ManualClock, settled } from './manual-clock.ts';

describe('withTimeout', () => {
  const late = (): string => 'late';

  it('settles like the work, and leaves no timer', async () => {
    const clock = new ManualClock();
    expect(await withTimeout(clock, 10, () => Promise.resolve('done'), late)).to.equal('done');
    const failed = withTimeout(clock, 10, () => Promise.reject(new Error('failed')), late);
    expect(await failed.catch(String)).to.equal('Error: failed');
    expect(clock.timerCount).to.equal(0);
  });

  it('stops waiting after the timeout', async () => {
    const clock = new ManualClock();
    const result = withTimeout(clock, 10, () => deferred().promise, late);
    await clock.advance(10);
    expect(await result).to.equal('late');
  });
});

describe('a mutex', () => {
  it('starts an action when the previous one has ended, even with an error', async () => {
    const mutex = new Mutex();
    const first = deferred();
    const started: string[] = [];
    const failed = mutex.run(() => first.promise).catch(String);
    const second = mutex.run(() => Promise.resolve(started.push('second')));
    await settled();
    expect(started).to.deep.equal([]);
    first.reject(new Error('failed'));
    await second;
    expect([await failed, started]).to.deep.equal(['Error: failed', ['second']]);
  });
});
