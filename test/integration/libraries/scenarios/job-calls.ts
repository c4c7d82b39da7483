// The calls with which an application adds and manages jobs.
import { expect } from 'chai';
import { UnrecoverableError } from '@tidemark/client';
import type { Call } from '../../../clients/library-client.ts';
import { failureOf, MAX_MESSAGE_BYTES, never, numbers, records, WRITES, type Subject } from '../scenario.ts';

const HOUR_MS = 3_600_000;
const NO_JOBS = { waiting: 0, delayed: 0, active: 0, retrying: 0, dead: 0 };

export const jobCalls: Subject = {
  title: 'Calls for jobs',
  scenarios: [
    {
      promise: 'adds many jobs in one call',
      atVersion4: true,
      async check({ client, proxy, queue, stored }) {
        await client.add(queue, 'taken', 0);
        proxy.calls.length = 0;
        const added = await client.addMany(queue, [{ job: 'taken', data: -1 }, ...records(1, 1000)]);
        expect(added[0]).to.deep.equal({ id: 'taken', isDuplicate: true });
        expect(new Set(added.filter(({ isDuplicate }) => !isDuplicate).map(({ id }) => id)).size).to.equal(
          999,
        );
        expect(await stored(queue)).to.deep.equal(numbers(0, 1000));
        expect(proxy.calls.filter((method) => WRITES.test(method)).length).to.be.below(10);
      },
    },
    {
      promise: 'lets concurrent adds share a call, in which a bad job fails alone',
      async check({ client, proxy, queue, admin, stored }) {
        await admin.queues.create(queue);
        const jobs = records(0, 300).with(150, { data: 'x'.repeat(MAX_MESSAGE_BYTES) });
        const outcomes = await client.addConcurrently(queue, jobs);
        expect(outcomes[150]).to.include({ kind: 'InvalidRequest', name: 'MESSAGE_TOO_LARGE' });
        expect(await stored(queue)).to.have.members(numbers(0, 300).toSpliced(150, 1));
        for (const at of [0, 149, 151, 299])
          expect(await client.call('find', queue, outcomes[at] as string)).to.include({ data: at });
        expect(proxy.calls.filter((method) => WRITES.test(method)).length).to.be.below(150);
      },
    },
    {
      promise: 'finds, lists and counts jobs, and runs a delayed one now',
      atVersion4: true,
      async check({ client, queue }) {
        await client.add(queue, 'now', 1);
        await client.add(queue, 'later', 2, { delayMs: HOUR_MS });
        expect(await client.call('counts', queue)).to.deep.equal({ ...NO_JOBS, waiting: 1, delayed: 1 });
        expect(await client.call('list', queue, 'delayed')).to.deep.equal([
          { id: 'later', state: 'delayed', data: 2 },
        ]);
        expect(await client.call('find', queue, 'now')).to.include({ id: 'now', state: 'waiting', data: 1 });
        expect(await client.call('find', queue, 'missing')).to.equal(null);
        expect(await client.call('runNow', queue, 'missing')).to.equal(false);
        expect(await client.call('runNow', queue, 'later')).to.equal(true);
        client.work(queue, ({ data }) => 10 * (data as number));
        expect(await client.wait(queue, 'later')).to.equal(20);
        expect(await client.call('find', queue, 'later')).to.include({ state: 'completed', result: 20 });
      },
    },
    {
      promise: 'cancels a job, and tells its handler',
      async check({ client, queue }) {
        await client.add(queue, 'one', 1);
        const call = await new Promise<Call>((resolve) =>
          client.work(queue, (_, each) => (resolve(each), never())),
        );
        expect(await client.call('cancel', queue, 'one')).to.equal('cancelled');
        await client.until(() => call.isTold);
        expect(await failureOf(client.wait(queue, 'one'))).to.include({ kind: 'JobFailed' });
        expect(await client.call('cancel', queue, 'missing')).to.equal('not-found');
      },
    },
    {
      promise: 'resends and discards dead jobs',
      async check({ client, queue }) {
        const [ids, completed] = [['a', 'b', 'c', 'd'], [] as unknown[]];
        let isBroken = true;
        client.work(queue, ({ data }) => {
          if (isBroken) throw new UnrecoverableError('bad job');
          completed.push(data);
        });
        const untilDead = (count: number) =>
          client.until(async () => (await client.call('list', queue, 'dead')).length === count);
        await client.add(queue, 'old', 'old');
        await untilDead(1);
        expect(await client.call('discardAll', queue)).to.equal(1);
        for (const id of ids) await client.add(queue, id, id);
        await untilDead(4);
        isBroken = false;
        expect(await client.call('discard', queue, 'a')).to.equal(true);
        expect(await client.call('resend', queue, 'a')).to.equal(false);
        expect(await client.call('resend', queue, 'b')).to.equal(true);
        expect(await client.call('resendAll', queue)).to.equal(2);
        await client.until(() => completed.length === 3);
        expect(completed).to.have.members(['b', 'c', 'd']);
      },
    },
    {
      promise: 'creates, lists, replaces and removes recurring jobs',
      atVersion4: true,
      async check({ client, queue }) {
        const yearly = { name: 'report', expression: '0 0 1 1 *', timeZone: 'Asia/Tokyo' };
        const dueMs = await client.cron(queue, yearly.name, yearly.expression, 'yearly', yearly.timeZone);
        expect(new Date(dueMs).toISOString()).to.match(/-12-31T15:00:00/);
        expect(await client.call('crons', queue)).to.deep.equal([yearly]);
        expect(await failureOf(client.cron(queue, 'bad', 'often', 0))).to.include({ kind: 'InvalidRequest' });
        const runs: unknown[] = [];
        client.work(queue, ({ data }) => void runs.push(data));
        await client.cron(queue, yearly.name, '* * * * * *', 'each second');
        await client.until(() => runs.length >= 2);
        expect([...new Set(runs)]).to.deep.equal(['each second']);
        expect(await client.call('removeCron', queue, yearly.name)).to.equal(true);
        expect(await client.call('removeCron', queue, yearly.name)).to.equal(false);
        expect(await client.call('crons', queue)).to.deep.equal([]);
      },
    },
    {
      promise: 'adds a flow, whose parent gets the results of its children',
      atVersion4: true,
      async check({ client, queue }) {
        const parts = `${queue}-parts`;
        const id = await client.addFlow({
          queue,
          data: 'sum',
          children: [
            { queue: parts, job: 'a', data: 1 },
            { queue: parts, job: 'b', data: 'fails', optional: true },
          ],
        });
        client.work(queue, ({ children }) => children, { loadsChildren: true });
        client.work(parts, ({ data }) => {
          if (data === 'fails') throw new UnrecoverableError('bad job');
          return [data];
        });
        expect(await client.wait(queue, id)).to.deep.equal([
          { id: 'a', state: 'completed', result: [1] },
          { id: 'b', state: 'dead', result: null },
        ]);
      },
    },
  ],
};
