import { expect } from 'chai';
import type { ObjectStore } from '@tidemark/core';
import { SimClock } from '@tidemark/simulation';
import { encodeObject, pageCodec, type Extent } from '../src/format/object-formats.ts';
import { DamagedObjectError } from '../src/read/read-errors.ts';
import { RemoteCatalog } from '../src/read/remote-catalog.ts';

describe('a page whose downloads are damaged', () => {
  /** Each download has a wrong byte at the next of these positions, and later ones are intact. */
  function outcomeOf(...wrongPositions: number[]): Promise<string> {
    const page = encodeObject(pageCodec, []);
    const get = (): Promise<Uint8Array> => {
      const wrongPosition = wrongPositions.shift();
      return Promise.resolve(page.map((byte, at) => (at === wrongPosition ? ~byte : byte)));
    };
    const catalog = new RemoteCatalog({ get } as unknown as ObjectStore, new SimClock(), 1024 * 1024);
    return catalog.page({ key: 'page', sizeBytes: page.length, indexBytes: page.length } as Extent).then(
      () => 'read',
      (cause: unknown) => (cause instanceof DamagedObjectError ? 'damaged' : String(cause)),
    );
  }

  it('is read if a later download is intact', async () => {
    expect(await outcomeOf(0, 1, 2)).to.equal('read');
  });

  it('is damaged only if two downloads are the same', async () => {
    expect(await outcomeOf(0, 1, 0)).to.equal('damaged');
    expect(await outcomeOf(0, 1, 2, 3)).to.contain('each in another way');
  });
});
