// What a worker reports for a health check.
import { expect } from 'chai';
import type { Tidemark, Worker, WorkerState } from '@tidemark/client';
import type { ClientFixture } from '@tidemark/simulation/fixtures';
import { connectScenario } from './connect-scenario.ts';

/** A queue or topic with the name `work`, whose group has the same name. */
interface Source {
  readonly write: () => Promise<unknown>;
  readonly process: (handler: () => unknown, maxProcessingTime?: number) => Worker;
}

const sources: Record<string, (tidemark: Tidemark) => Source> = {
  queue(tidemark) {
    const queue = tidemark.queue('work', { attempts: 1, partitions: 1 });
    return {
      write: () => queue.add(1),
      process: (handler, maxProcessingTime) => queue.process(handler, { maxProcessingTime }),
    };
  },
  topic(tidemark) {
    const topic = tidemark.topic('work', { partitions: 1 });
    return {
      write: () => topic.send(1),
      process: (handler, maxProcessingTime) =>
        topic.process('work', handler, { attempts: 1, maxProcessingTime }),
    };
  },
};

const reach = (fixture: ClientFixture, worker: Worker, state: WorkerState): Promise<void> =>
  fixture.until(() => worker.status.state === state);

for (const [kind, sourceOf] of Object.entries(sources))
  describe(`the status of the worker of a ${kind}`, () => {
    connectScenario('follows its start, its handlers and its close', async ({ fixture, tidemark }) => {
      const { write, process } = sourceOf(tidemark);
      const worker = process(() => fixture.pause(20_000));
      expect([worker.status.state, tidemark.isHealthy()]).to.deep.equal(['starting', false]);
      await write();
      await fixture.until(() => worker.status.running === 1);
      await fixture.pause(15_000);
      expect(worker.status).to.include({ state: 'running', running: 1, abandoned: 0, isHealthy: true });
      expect(tidemark.isHealthy()).to.equal(true);
      const closed = worker.close();
      expect(worker.status).to.include({ state: 'stopping', isHealthy: false });
      await closed;
      expect(worker.status).to.include({ state: 'stopped', running: 0 });
      expect(tidemark.isHealthy()).to.equal(true);
      await tidemark.close();
      expect(tidemark.isHealthy()).to.equal(false);
    });

    connectScenario('is reconnecting while no broker responds', async ({ fixture, tidemark }) => {
      const worker = sourceOf(tidemark).process(() => undefined);
      await reach(fixture, worker, 'running');
      const cutMs = fixture.nowMs;
      fixture.isolate('application');
      await reach(fixture, worker, 'reconnecting');
      expect(fixture.nowMs - cutMs).to.be.below(16_000);
      expect(tidemark.isHealthy()).to.equal(false);
      fixture.network.heal();
      await fixture.until(() => tidemark.isHealthy());
    });

    const resources = kind === 'queue' ? ['group', 'topic'] : ['group', 'topic', 'transactional-id'];
    for (const resourceType of resources)
      connectScenario(
        `is failed while an ACL for the ${resourceType} is missing`,
        async ({ fixture, tidemark }) => {
          const { write, process } = sourceOf(tidemark);
          await write();
          const acl = {
            resourceType,
            resourceName: '*',
            patternType: 'literal',
            host: '*',
            principal: 'User:*',
          };
          const denial = {
            ...acl,
            operation: resourceType === 'transactional-id' ? 'write' : 'read',
            permission: 'deny',
          };
          await fixture.admin.security.createAcls([
            { ...acl, operation: 'all', permission: 'allow' },
            denial,
          ]);
          let handled = 0;
          const worker = process(() => (handled += 1));
          await reach(fixture, worker, 'failed');
          for (let check = 0; check < 60; check++) {
            expect(worker.status).to.include({ state: 'failed', isHealthy: false });
            await fixture.pause(250);
          }
          expect(String(worker.status.lastError)).to.contain('AUTHORIZATION_FAILED');
          await fixture.admin.security.deleteAcls(denial);
          await fixture.until(() => handled > 0 && tidemark.isHealthy());
        },
      );

    connectScenario(
      `is unhealthy at 100 abandoned handlers, and the worker waits${kind === 'topic' ? ' @extended' : ''}`,
      async ({ fixture, tidemark }) => {
        const { write, process } = sourceOf(tidemark);
        await Promise.all(Array.from({ length: 103 }, write));
        const ends: (() => void)[] = [];
        const worker = process(
          () => (ends.length < 100 ? new Promise<void>((end) => ends.push(end)) : ends.push(String)),
          10,
        );
        // A topic's worker gives each handler a second of grace, and `until` waits only for a minute.
        for (let count = 10; count <= 100; count += 10)
          await fixture.until(() => worker.status.abandoned >= count);
        await fixture.pause(5_000);
        expect([ends.length, worker.status.isHealthy]).to.deep.equal([100, false]);
        ends[0]!();
        await fixture.until(() => ends.length === 103 && worker.status.isHealthy);
        expect(worker.status.abandoned).to.equal(99);
      },
    );
  });
