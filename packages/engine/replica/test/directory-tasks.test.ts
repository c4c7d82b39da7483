import { expect } from 'chai';
import { deferred } from '@tidemark/async';
import { DirectoryTasks, MAX_RUNNING_TASKS } from '../src/directory-tasks.ts';

describe('the tasks on the directories of partitions', () => {
  it('start a few at a time, in order', async () => {
    const tasks = new DirectoryTasks(() => undefined);
    const disk = deferred();
    const names = Array.from({ length: 200 }, (_, at) => `t-${at}`);
    const started: string[] = [];
    for (const name of names) {
      void tasks.run(name, () => {
        started.push(name);
        return disk.promise;
      });
    }
    expect(started).to.have.length(MAX_RUNNING_TASKS);
    disk.resolve();
    await tasks.settled();
    expect(started).to.deep.equal(names);
  });

  it('wait for the earlier task of their directory, even if it fails', async () => {
    const events: string[] = [];
    const tasks = new DirectoryTasks((_, directory) => events.push(`${directory} failed`));
    const open = (name: string) => tasks.run(name, () => Promise.resolve(void events.push(`${name} opened`)));
    const disk = deferred();
    void tasks.run('t-0', () => disk.promise);
    const opened = open('t-0');
    await open('t-1');
    disk.reject(new Error('no space'));
    await opened;
    expect(events).to.deep.equal(['t-1 opened', 't-0 failed', 't-0 opened']);
  });

  it('wait for the second task of their directory after the first has ended', async () => {
    const tasks = new DirectoryTasks(() => undefined);
    const disk = deferred();
    const events: string[] = [];
    const opened = tasks.run('t-0', () => Promise.resolve());
    void tasks.run('t-0', () => disk.promise.then(() => void events.push('deleted')));
    await opened;
    void tasks.run('t-0', () => Promise.resolve(void events.push('created')));
    disk.resolve();
    await tasks.settled();
    expect(events).to.deep.equal(['deleted', 'created']);
  });
});
