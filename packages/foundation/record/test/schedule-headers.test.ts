import { encodeUtf8 } from '@tidemark/core';
import { delayLevels, MAX_DELAY_MS, requestedDelivery } from '@tidemark/record';
import { expect } from 'chai';

const NOW_MS = 1_700_000_000_000;

function requested(...headers: readonly (readonly [string, string])[]): unknown {
  const sent = headers.map(([key, value]) => ({ key, value: encodeUtf8(value) }));
  const result = requestedDelivery(sent, NOW_MS);
  return result.ok ? result : `${result.error}: ${result.message}`;
}

describe('the headers of a scheduled record', () => {
  it('contain a time, a delay or a level', () => {
    const timestampMs = NOW_MS + 5;
    expect(requested(['tidemark.deliver.at', String(timestampMs)])).to.deep.equal({
      ok: true,
      at: 'time',
      timestampMs,
    });
    expect(requested(['trace', 'a'], ['tidemark.delay.ms', '1500'])).to.deep.equal({
      ok: true,
      at: 'delay',
      delayMs: 1_500,
    });
    expect(requested(['tidemark.delay.level', '2h'])).to.deep.equal({
      ok: true,
      at: 'delay',
      delayMs: 7_200_000,
    });
    expect(requested(['trace', 'a'])).to.deep.equal({ ok: true, at: 'once' });
    expect(delayLevels.size).to.equal(18);
  });

  it('are rejected with a reason if they are not valid', () => {
    const rejected: readonly (readonly [readonly (readonly [string, string])[], string])[] = [
      [[['tidemark.delay.ms', '1.5']], 'is "1.5", but must be a whole number'],
      [[['tidemark.delay.ms', '-1']], 'must be a whole number'],
      [[['tidemark.delay.ms', '']], 'must be a whole number'],
      [[['tidemark.deliver.at', '9007199254740993']], 'must be a whole number'],
      [[['tidemark.delay.ms', String(MAX_DELAY_MS + 1)]], `above the maximum of ${MAX_DELAY_MS} ms`],
      [[['tidemark.deliver.at', String(NOW_MS * 2)]], 'above the maximum'],
      [[['tidemark.delay.level', '99']], 'must be one of 1s 5s'],
      [
        [
          ['tidemark.delay.ms', '1'],
          ['tidemark.deliver.at', '1'],
        ],
        'set only one',
      ],
    ];
    for (const [headers, why] of rejected) expect(requested(...headers)).to.contain(why);
  });
});
