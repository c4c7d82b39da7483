// The rounds and the report of the gRPC and queue benchmarks, without servers.
import { expect } from 'chai';
import { Countdown, renderResults, takeTurns, takeTurnsByLoad, type Contender } from '@tidemark/bench';

describe('a side-by-side comparison', () => {
  /** Each load has the next of the rates, and fails where that is 0. */
  async function compare(warmSeconds: number, rates: Record<string, number[]>) {
    const calls: string[] = [];
    const contenders = Object.entries(rates).map(([name, left]): Contender => ({
      name,
      loads: ['add'],
      warmSeconds,
      measure: (_load, seconds) => {
        calls.push(`${name} ${seconds}`);
        const perSecond = left.shift()!;
        if (perSecond === 0) return Promise.reject(new Error('timed out'));
        const others = {
          serverCpuUs: 0,
          clientCpuUs: 0,
          p50Ms: 1,
          p99Ms: 2,
          setupMs: 0,
          addedRssMebibytes: 0,
        };
        return Promise.resolve({ perSecond, rssMebibytes: perSecond / 10, ...others });
      },
    }));
    const measurements = [];
    for await (const measurement of takeTurns(contenders, 3, 5)) measurements.push(measurement);
    const loads = { add: ['perSecond', 'serverCpuUs'] } as const;
    const text = renderResults({ setup: '', systems: Object.keys(rates), loads, measurements });
    return { calls: calls.join(', '), text: text.replace(/ +/g, ' ') };
  }

  it('alternates the systems, and counts the warm-up only for memory', async () => {
    const { calls, text } = await compare(9, { A: [9_000, 300, 100, 200], B: [1, 400, 400, 500] });
    expect(calls).to.equal('A 9, B 9, B 5, A 5, A 5, B 5, B 5, A 5');
    expect(text).to.include('| add | per second | 200 (100-300) | 400 (400-500) | 0.50 |');
    expect(text).to.include('A: 900 MiB');
  });

  it('can finish one load before the next, with a warm-up in turns', async () => {
    const calls: string[] = [];
    const contenders = ['A', 'B'].map((name): Contender => ({
      name,
      loads: ['add', 'work'],
      warmSeconds: 12,
      measure: (load, seconds) => (
        calls.push(`${name} ${load} ${seconds}`),
        Promise.reject(new Error('unused'))
      ),
    }));
    const rounds = [];
    for await (const { round } of takeTurnsByLoad(contenders, 1, 5)) rounds.push(round);
    const ofLoad = (load: string): string =>
      `${`A ${load} 2, B ${load} 2, `.repeat(3)}B ${load} 5, A ${load} 5`;
    expect(calls.join(', ')).to.equal(`${ofLoad('add')}, ${ofLoad('work')}`);
    expect(rounds.join('')).to.equal('0000001100000011');
  });

  it('continues after a failed load, and leaves it out of the medians', async () => {
    const { text } = await compare(0, { A: [100, 0, 300], B: [0, 0, 0] });
    expect(text).to.include('| add | per second | 200 (100-300) | - | - |');
    expect(text).to.include('- A, round 2: add failed: timed out');
  });

  it('fails a load in which a job arrives twice instead of another', async () => {
    const countdown = new Countdown(2);
    countdown.arrive(1);
    countdown.arrive(1);
    expect(await countdown.done.catch(String)).to.include('number 1 has arrived twice');
  });
});
