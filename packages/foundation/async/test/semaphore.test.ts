import { expect } from 'chai';
import { deferred, Semaphore, type SemaphoreRunOptions } from '../src/index.ts';

/** A semaphore with one permit. Each action runs until the test ends it. */
function scene() {
  const semaphore = new Semaphore(1);
  const started: string[] = [];
  const add = (name: string, options?: SemaphoreRunOptions) => {
    const end = deferred();
    const action = (): Promise<void> => {
      started.push(name);
      return end.promise;
    };
    const result = semaphore.run(action, options).then(() => 'done', String);
    const finish = (): Promise<string> => {
      end.resolve();
      return result;
    };
    return { result, finish, fail: (error: Error) => end.reject(error) };
  };
  return { started, add };
}

describe('Semaphore', () => {
  it('starts actions in order, urgent ones first, also after a failure', async () => {
    const { started, add } = scene();
    const [first, second, urgent] = [add('first'), add('second'), add('urgent', { isUrgent: true })];
    expect(started).to.deep.equal(['first']);
    first.fail(new Error('failed'));
    expect(await first.result).to.equal('Error: failed');
    await Promise.all([second.finish(), urgent.finish()]);
    expect(started).to.deep.equal(['first', 'urgent', 'second']);
  });

  it('rejects an aborted action without starting it, even while the running one hangs', async () => {
    const { started, add } = scene();
    const controller = new AbortController();
    const { signal } = controller;
    const [first, aborted, last] = [add('first'), add('aborted', { signal }), add('last')];
    controller.abort(new Error('stop'));
    expect(await aborted.result).to.equal('Error: stop');
    await Promise.all([first.finish(), last.finish()]);
    expect(await add('late', { signal }).finish()).to.equal('Error: stop');
    expect(started).to.deep.equal(['first', 'last']);
  });

  it('ignores the abort of an action that has started', async () => {
    const { started, add } = scene();
    const controller = new AbortController();
    const [first, second, last] = [add('first'), add('second', { signal: controller.signal }), add('last')];
    await first.finish();
    controller.abort();
    expect(started).to.deep.equal(['first', 'second']);
    expect(await Promise.all([second.finish(), last.finish()])).to.deep.equal(['done', 'done']);
  });
});
