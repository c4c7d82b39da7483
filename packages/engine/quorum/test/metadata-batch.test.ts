import { expect } from 'chai';
import type { MetadataRecord } from '@tidemark/controller';
import { topicIdToBytes, type LeaderEpoch, type Offset } from '@tidemark/core';
import { decodeMetadataBatches, encodeMetadataBatch, METADATA_TOPIC_ID } from '@tidemark/quorum';
import { rewriteBatch } from '@tidemark/record';

const epoch = 1 as LeaderEpoch;
const records: readonly MetadataRecord[] = [
  { type: 'cluster', clusterId: 'x' },
  { type: 'featureLevel', feature: 'metadata.version', level: 1 },
];

function batchAt(offset: number): Uint8Array {
  const { bytes, batches } = encodeMetadataBatch(records, 1_800_000_000_000, epoch);
  expect(batches[0]).to.include({ recordCount: 2, lastOffsetDelta: 1, partitionLeaderEpoch: 1 });
  rewriteBatch(bytes, 0, offset as Offset, epoch);
  return bytes;
}

describe('metadata batches', () => {
  it('round-trip records with their offsets', () => {
    const bytes = Uint8Array.of(...batchAt(5), ...batchAt(7));
    const decoded = decodeMetadataBatches(bytes, 5 as Offset);
    expect(decoded).to.deep.equal({ ok: true, baseOffset: 5, records: [...records, ...records] });
    const later = decodeMetadataBatches(bytes, 6 as Offset);
    expect(later).to.deep.equal({ ok: true, baseOffset: 6, records: [records[1], ...records] });
  });

  it('are rejected with a gap or a flipped bit', () => {
    const gap = decodeMetadataBatches(Uint8Array.of(...batchAt(5), ...batchAt(8)), 5 as Offset);
    expect(gap).to.have.property('message').that.contains('continues at offset 8 instead of 7');
    const flipped = batchAt(5);
    flipped[70]! ^= 1;
    expect(decodeMetadataBatches(flipped, 5 as Offset)).to.include({ ok: false, error: 'CORRUPT_MESSAGE' });
  });

  it('belong to the topic id that Kafka uses for the metadata log', () => {
    expect([...topicIdToBytes(METADATA_TOPIC_ID)]).to.deep.equal([...new Uint8Array(15), 1]);
  });
});
