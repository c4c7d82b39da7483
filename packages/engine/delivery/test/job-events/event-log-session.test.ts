import { expect } from 'chai';
import { failure } from '@tidemark/core';
import { EventLogSession, type EventLogSessionOptions } from '../../src/job-events/event-log-session.ts';

describe('an append to an event log whose response is lost', () => {
  for (const [title, events, expected] of [
    [
      'is not repeated if the log has its event',
      [{ eventOffset: 1, event: { offset: 7 } }],
      'append open read',
    ],
    ['is repeated if the log lacks its event', [], 'append open read append'],
  ] as const) {
    it(title, async () => {
      const calls: string[] = [];
      const responses = {
        open: { session: 1, endOffset: 2 },
        read: { events, changes: [], nextOffset: 2 },
        append: { results: [{ offset: 2 }], endOffset: 4 },
      };
      const call = (_topicId: unknown, name: keyof typeof responses) =>
        Promise.resolve(calls.push(name) === 1 ? failure('REQUEST_TIMED_OUT') : responses[name]);
      const clock = { wallMs: () => 0, monotonicMs: () => 0 };
      const sleeper = { clock, isClosed: false, sleep: () => Promise.resolve() };
      const session = new EventLogSession({
        logs: { call },
        clock,
        sleeper,
      } as unknown as EventLogSessionOptions);
      await session.append([{ events: [undefined, 'a'].map((id) => ({ id, value: new Uint8Array(1) })) }]);
      expect(calls.join(' ')).to.equal(expected);
    });
  }
});
