import { expect } from 'chai';
import type { MetadataImage } from '@tidemark/controller';
import type { TopicId } from '@tidemark/core';
import { SimClock } from '@tidemark/simulation';
import { DeletedTopicCleaner } from '../src/coordinator/deleted-topic-cleaner.ts';

const imageWith = (...ids: string[]) =>
  ({ topicById: (id: string) => (ids.includes(id) ? {} : undefined) }) as unknown as MetadataImage;

describe('DeletedTopicCleaner', () => {
  /**
   * What is left of the stored topics after three cleanings, while the local image has only the topic `old`.
   */
  async function leftWith(
    currentImage: (stored: Set<string>) => MetadataImage | undefined,
  ): Promise<string[]> {
    const clock = new SimClock();
    const stored = new Set(['old', 'new', 'deleted']);
    const options = {
      clock,
      cleaningMs: 1_000,
      image: () => imageWith('old'),
      currentImage: () => Promise.resolve(currentImage(stored)),
      onError: (cause: unknown) => stored.add(String(cause)),
    };
    const cleaner = new DeletedTopicCleaner(options, 'cleaning', (exists) => {
      for (const id of stored) if (!exists(id as TopicId)) stored.delete(id);
      return Promise.resolve();
    });
    await clock.advance(3_000);
    await cleaner.close();
    return [...stored];
  }

  it('keeps a topic that only the local image lacks, however long that lasts', async () => {
    expect(await leftWith(() => imageWith('old', 'new'))).to.deep.equal(['old', 'new']);
  });

  it('removes nothing without a controller', async () => {
    expect(await leftWith(() => undefined)).to.deep.equal(['old', 'new', 'deleted']);
  });

  it('keeps a topic that is created after the controller has responded', async () => {
    const left = await leftWith((stored) => {
      const image = imageWith(...[...stored].filter((id) => id !== 'deleted'));
      stored.add(`later-${stored.size}`);
      return image;
    });
    expect(left).to.include('later-3').and.not.include('deleted');
  });
});
