import { MetadataImage } from '@tidemark/controller';
import { isFailure } from '@tidemark/core';
import { expect } from 'chai';
import { topicsOfImage } from '../src/group/image-topics.ts';

/** Each look at the clock takes `tickMs`. */
function matching(pattern: string, names: readonly string[], tickMs = 0) {
  let nowMs = 0;
  const result = topicsOfImage(MetadataImage.empty(), { monotonicMs: () => (nowMs += tickMs) }).matching(
    pattern,
    names,
  );
  return isFailure(result) ? result.message : result;
}

describe('a topic pattern', () => {
  it('is evaluated for as many names at a time as the time allows', () => {
    const names = ['orders', ...Array.from({ length: 2_000 }, (_, at) => `${at}`.padEnd(200, 'x'))];
    const all = { matched: ['orders'], checkedCount: names.length };
    expect(matching('orders', names, 1_000), 'a simple one on a busy machine').deep.equal(all);
    expect(matching('orders|a{500}', names), 'a large one that turns out to be fast').deep.equal(all);
    expect(matching('orders|a{500}', names, 1))
      .to.have.property('checkedCount')
      .within(100, 200);
  });

  it('can have many repetitions, and can list hundreds of topics @extended', () => {
    const tenant = 'tenant-123e4567-e89b-12d3-a456-426614174000';
    const listed = Array.from({ length: 300 }, (_, at) => `team-${at % 7}.service-${at}.events`);
    for (const [pattern, matched] of [
      ['^tenant-[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}', [tenant]],
      [String.raw`[\w-]{1,249}(\.[\p{L}\d-]{1,249}){2}`, listed],
      [listed.map((name) => `(^${name}$)`).join('|'), listed],
    ] as const) {
      expect(matching(pattern, [tenant, `${tenant}0`, ...listed])).to.deep.include({ matched });
    }
  });

  it('is rejected if it is too large to compile', () => {
    for (const pattern of [
      'a{1000}'.repeat(33),
      `(${'ab'.repeat(17)}){1000}`,
      `((${'a.'.repeat(17)}){10}){100}`,
    ])
      expect(matching(pattern, [])).to.include('more than 32768 elements');
    expect(matching(String.raw`\pL`.repeat(51), [])).to.include('more than 50 Unicode classes');
    expect(matching('(a{2}', [])).to.include('is not valid');
  });
});
