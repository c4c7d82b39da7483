import { expect } from 'chai';
import { parseConfigValue, parseQuantity, suggestQuantity, topicConfigs } from '@tidemark/config';

describe('durations and sizes', () => {
  const cases: readonly (readonly [text: string, unit: 'ms' | 'bytes', value: number | undefined])[] = [
    ['500ms', 'ms', 500],
    ['1.5s', 'ms', 1_500],
    ['90 min', 'ms', 5_400_000],
    ['1d', 'ms', 86_400_000],
    ['2w', 'ms', 1_209_600_000],
    ['50KiB', 'bytes', 51_200],
    ['50kb', 'bytes', 51_200],
    ['1G', 'bytes', 1_073_741_824],
    ['7b', 'bytes', 7],
    ['7', 'ms', undefined],
    ['-1s', 'ms', undefined],
    ['1KiB', 'ms', undefined],
    ['1d', 'bytes', undefined],
    ['9007199254740993b', 'bytes', undefined],
    ['1 constructor', 'ms', undefined],
  ];
  for (const [text, unit, value] of cases) {
    it(`parse ${text} as ${value ?? 'nothing'} in ${unit}`, () => {
      expect(parseQuantity(text, unit)).to.equal(value);
    });
  }

  it('with an unknown unit get a suggestion with a known one', () => {
    expect(suggestQuantity('7days', 'ms')).to.equal('7d');
    expect(suggestQuantity('5 millis', 'ms')).to.equal('5ms');
    expect(suggestQuantity('3 apples', 'ms')).to.equal('3s');
    expect(suggestQuantity('2megs', 'bytes')).to.equal('2MiB');
    for (const text of ['7d', '7', 'days']) expect(suggestQuantity(text, 'ms')).to.equal(undefined);
    const parsed = parseConfigValue(topicConfigs.specs['retention.ms'], '7days');
    expect(parsed).to.deep.equal({ ok: false, cause: 'has an unknown unit', remedy: 'Use e.g. 7d.' });
  });

  it('are accepted by settings with a matching unit', () => {
    const { specs } = topicConfigs;
    expect(parseConfigValue(specs['retention.ms'], '1d')).to.deep.equal({ ok: true, value: 86_400_000 });
    expect(parseConfigValue(specs['segment.bytes'], '64MiB')).to.deep.equal({ ok: true, value: 67_108_864 });
    expect(parseConfigValue(specs['min.insync.replicas'], '1d').ok).to.equal(false);
  });
});
