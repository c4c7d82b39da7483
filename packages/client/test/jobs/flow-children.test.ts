// The children of a parent job, when the first response comes from a leader that was replaced.
import { expect } from 'chai';
import { JOB_CHILDREN_HEADER } from '@tidemark/record';
import { FlowCalls } from '../../src/jobs/flows.ts';
import type { EventQuery } from '../../src/jobs/job-event-log.ts';

const token = 'a-token-of-a-flow';
const PARENT = {
  id: 'parent',
  topic: 'parents',
  record: { headers: [{ key: JOB_CHILDREN_HEADER, value: Buffer.from(token) }] },
};
const EVENTS = [
  { token, type: 'JOB_EVENT_TYPE_PARENT', children: [{ queue: 'children', id: 'child', optional: false }] },
  {
    token,
    type: 'JOB_EVENT_TYPE_CHILDREN',
    outcomes: [{ index: 0, type: 'JOB_EVENT_TYPE_COMPLETED', result: Buffer.from('7') }],
  },
];

describe('the children of a job', () => {
  /** The old leader has the first `oldCount` events, and the confirmed one has `newCount`. */
  async function readChildren(oldCount: number, newCount: number) {
    const linearizable: unknown[] = [];
    const read = (_queue: string, query: EventQuery) => {
      linearizable.push(query.linearizable);
      const nextOffset = query.linearizable === true ? newCount : oldCount;
      return Promise.resolve({ events: EVENTS.slice(query.fromOffset, nextOffset), nextOffset, atEnd: true });
    };
    const flows = new FlowCalls({} as never, { read } as never, {} as never);
    const children = await flows.requireChildren('parents', PARENT).catch(String);
    return { children, linearizable };
  }
  const child = { queue: 'children', id: 'child', optional: false, reason: undefined };
  const completed = [{ ...child, state: 'completed', result: 7 }];

  for (const [missing, oldCount] of [
    ['their list', 0],
    ['their outcomes', 1],
  ] as const) {
    it(`are read again from a confirmed leader if the old one lacks ${missing}`, async () => {
      expect(await readChildren(oldCount, 2)).to.deep.equal({
        children: completed,
        linearizable: [false, true],
      });
    });
  }

  it('need no controller if all have ended', async () => {
    expect(await readChildren(2, 2)).to.deep.equal({ children: completed, linearizable: [false] });
  });

  it('are pending or missing if the confirmed leader says so', async () => {
    expect((await readChildren(1, 1)).children).to.deep.equal([
      { ...child, state: 'pending', result: undefined },
    ]);
    expect((await readChildren(0, 0)).children).to.include('RESOURCE_NOT_FOUND');
  });
});
