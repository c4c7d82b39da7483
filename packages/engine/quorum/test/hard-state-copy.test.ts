import { expect } from 'chai';
import { topicIdFromBytes, type NodeId, type Term } from '@tidemark/core';
import type { HardState } from '@tidemark/raft';
import { fileDamages, SimDisk, SimKeyValueStore, SimPrng } from '@tidemark/simulation';
import { HardStateCopy } from '../src/raft/hard-state-copy.ts';
import { MetadataStore } from '../src/raft/metadata-store.ts';

const vote = { nodeId: 2 as NodeId, directoryId: topicIdFromBytes(new Uint8Array(16).fill(2)) };
const states: readonly HardState[] = [
  { term: 1 as Term, vote },
  { term: 2 as Term, vote: undefined },
  { term: 2 as Term, vote },
];

const storeOf = (store: SimKeyValueStore, disk: SimDisk): MetadataStore =>
  new MetadataStore(store, { persist: (write) => write() }, new HardStateCopy(disk));

describe('the term and vote of a node', () => {
  it('survive if the store loses synced writes', async () => {
    const [store, disk] = [new SimKeyValueStore(), new SimDisk()];
    const older: SimKeyValueStore[] = [];
    for (const state of states) {
      await storeOf(store, disk).saveHardState(state);
      older.push(store.fork('all', new SimPrng(1)));
      for (const each of older) {
        expect(await storeOf(each.fork('all', new SimPrng(1)), disk).loadHardState()).to.deep.equal(state);
      }
    }
  });

  it('come from the store if their copy is outdated or damaged', async () => {
    for (const damage of [undefined, ...fileDamages]) {
      const [store, disk] = [new SimKeyValueStore(), new SimDisk()];
      await storeOf(store, disk).saveHardState(states[0]!);
      await storeOf(store, new SimDisk()).saveHardState(states[1]!);
      if (damage !== undefined) disk.damage('quorum-state-copy', damage);
      expect(await storeOf(store, disk).loadHardState()).to.deep.equal(states[1]);
    }
  });
});
