import { MetadataImage } from '@tidemark/controller';
import { isFailure } from '@tidemark/core';
import { expect } from 'chai';
import { topicsOfImage } from '../src/group/image-topics.ts';

describe('a topic pattern', () => {
  it('is evaluated for only as many names at a time as its cost allows', () => {
    const topics = topicsOfImage(MetadataImage.empty());
    const names = ['orders', ...Array.from({ length: 2_000 }, (_, at) => `${at}`.padEnd(200, 'x'))];
    expect(topics.matching('orders', names)).deep.equal({ matched: ['orders'], checkedCount: names.length });
    const costly = topics.matching('orders|a{500}', names);
    if (isFailure(costly)) throw new Error(costly.message);
    expect(costly.matched).deep.equal(['orders']);
    expect(costly.checkedCount).within(100, 1_000);
  });
});
