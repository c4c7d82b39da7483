import { expect } from 'chai';
import type { ControllerCommand } from '@tidemark/controller';
import { failure } from '@tidemark/core';
import { SimClock } from '@tidemark/simulation';
import type { ApiCall } from '../src/request.ts';
import { addRetentionGroup } from '../src/requests/groups/retention-groups.ts';
import { imageOf } from './quorum-scenario.ts';

describe('a topic to which a queue was bound', () => {
  it('keeps the jobs of the queue even if the deadline has passed since', async () => {
    const sent: ControllerCommand[] = [];
    const metadata = {
      image: imageOf({}),
      readBarrier: () => Promise.resolve({ ok: true }),
      submit(command: ControllerCommand, _: number, origin?: ApiCall) {
        if (origin?.deadlineMs === 0) return Promise.resolve(failure('REQUEST_TIMED_OUT'));
        sent.push(command);
        return Promise.resolve({ resources: [{ ok: true }] });
      },
    };
    const context = { self: 1, clock: new SimClock(), metadata };
    await addRetentionGroup(context as never, { isClosed: true, deadlineMs: 0 } as ApiCall, 'mail', 'orders');
    expect(sent).to.containSubset([{ listChanges: [{ operation: 'append', value: 'mail' }] }]);
  });
});
