import { expect } from 'chai';
import { WorkScheduler } from '@tidemark/async';
import { failure, type Failure } from '@tidemark/core';
import { SimClock } from '@tidemark/simulation';
import { ANONYMOUS_CALLER } from '../src/access/caller.ts';
import type { ApiCall } from '../src/request.ts';
import { COMMAND_WEIGHT, submitDivided } from '../src/requests/divided-command.ts';

interface Named {
  readonly name: string;
}

const named = (length: number): Named[] => Array.from({ length }, (_, at) => ({ name: `t${at}` }));

/** The controller echoes its entries, unless `onCommand` returns a failure. Four entries fill a command. */
async function submit(
  entries: readonly (Named | Failure)[],
  onCommand: (count: number, call: { isClosed: boolean }) => Failure | undefined = () => undefined,
) {
  const clock = new SimClock();
  const call = { caller: ANONYMOUS_CALLER, isClosed: false };
  const commands: string[] = [];
  const metadata = {
    isActive: true,
    submit: ({ topics }: { topics: Named[] }) =>
      Promise.resolve(onCommand(commands.push(topics.map(({ name }) => name).join(' ')), call) ?? { topics }),
  };
  const context = { clock, scheduler: new WorkScheduler(clock), metadata: metadata as never };
  const results = await clock.settle(
    submitDivided(context, call as ApiCall, entries, {
      key: ({ name }) => name,
      weight: () => COMMAND_WEIGHT / 4,
      command: (topics) => ({ type: 'deleteTopics', topics }),
      results: ({ topics }) => topics,
    }),
  );
  return { commands, results: results.map((result) => ('error' in result ? result.error : result.name)) };
}

describe('a divided command', () => {
  it('keeps equal keys together, and returns the results in the order of the request', async () => {
    expect(await submit([failure('INVALID_CONFIG'), ...named(6), { name: 't1' }])).to.deep.equal({
      commands: ['t0 t1 t2 t3 t1', 't4 t5'],
      results: ['INVALID_CONFIG', 't0', 't1', 't2', 't3', 't4', 't5', 't1'],
    });
  });

  it('stays small if all keys are equal', async () => {
    const { commands, results } = await submit(new Array<Named>(100).fill({ name: 'a' }));
    expect([commands, results.at(-1)]).to.deep.equal([['a a a a'], 'INVALID_REQUEST']);
  });

  it('stops at a command that fails, and keeps the earlier results', async () => {
    const { commands, results } = await submit(named(9), (count) =>
      count === 2 ? failure('POLICY_VIOLATION') : undefined,
    );
    expect(commands).to.have.length(2);
    expect(results.slice(3)).to.deep.equal(['t3', ...new Array<string>(5).fill('POLICY_VIOLATION')]);
  });

  it('stops when the client has left', async () => {
    const { results } = await submit(named(5), (_, call) => void (call.isClosed = true));
    expect(results.slice(3)).to.deep.equal(['t3', 'REQUEST_TIMED_OUT']);
  });
});
