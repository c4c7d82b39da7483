// Which part of its log a leader replays before it accepts record IDs.
import { expect } from 'chai';
import { encodeUtf8, isFailure, type BrokerId, type TopicId } from '@tidemark/core';
import { BatchBuilder, RECORD_ID_HEADER } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import { at, batch, codecs, ReplicaNode } from '../../../replica/test/replica-node.ts';
import { RecordIds } from '../../src/record-ids/record-ids.ts';

class IdNode extends ReplicaNode {
  /** The size limit of each decompression. */
  readonly inflateLimits: number[] = [];
  readonly ids = new RecordIds({
    clock: this.clock,
    codecs: {
      ...codecs,
      gzip: {
        ...codecs.gzip,
        decompress: (bytes, maxBytes) => {
          this.inflateLimits.push(maxBytes);
          return codecs.gzip.decompress(bytes, maxBytes);
        },
      },
    },
    maxBytes: 1_000_000,
    newSeed: () => 1,
    onFatal: (cause) => this.errors.push(String(cause)),
  });

  protected override beforeStart(): void {
    Object.assign(this.features, { recordIds: this.ids });
    this.replicas.followLeaderships(this.ids);
  }
}

describe('the first write with a record ID', () => {
  let node: IdNode;
  let topicId: TopicId;
  let partition: Partition;
  let readOffsets: number[];

  beforeEach(async () => {
    node = new IdNode();
    await node.open();
    topicId = await node.createTopic('t');
    partition = node.replicas.findPartition(at('t')) as Partition;
    readOffsets = [];
    const { log } = partition;
    const read = log.read.bind(log);
    log.read = (...parameters) => {
      readOffsets.push(parameters[0]);
      return read(...parameters);
    };
  });

  afterEach(async () => {
    node.ids.close();
    await node.close();
    expect(node.errors).to.deep.equal([]);
  });

  async function send(id: string): Promise<void> {
    const builder = new BatchBuilder({ capacityBytes: 128 });
    builder.append(node.clock.wallMs(), null, null, [{ key: RECORD_ID_HEADER, value: encodeUtf8(id) }]);
    await node.produce('t', builder.build().slice());
  }

  function isKnown(id: string): boolean {
    const repeated = node.ids.findRepeated(partition, [{ index: 0, key: null, id: encodeUtf8(id) }]);
    if (isFailure(repeated)) throw new Error(repeated.message);
    return repeated.length > 0;
  }

  it('does not wait for a replay of the records that this leader has written without IDs', async () => {
    await node.produce('t', batch('a', 'b'));
    await send('first');
    expect(readOffsets).to.deep.equal([]);
    expect(isKnown('first')).to.equal(true);
  });

  it('decompresses no more of a batch than a leader would have compressed', async () => {
    const builder = new BatchBuilder({ capacityBytes: 128 });
    builder.append(node.clock.wallMs(), null, new Uint8Array(1_000));
    await node.produce('t', builder.build({ compression: 'gzip', codecs }).slice());
    for (const leader of [-1, 1] as BrokerId[])
      node.change({ type: 'partitionChange', topicId, partition: partition.index, leader });
    await send('later');
    expect(node.inflateLimits).to.deep.equal([2 * 1024 * 1024]);
  });

  it('waits for the IDs of earlier leaderships', async () => {
    await send('earlier');
    for (const leader of [-1, 1] as BrokerId[])
      node.change({ type: 'partitionChange', topicId, partition: partition.index, leader });
    await node.produce('t', batch('a'));
    await send('later');
    expect(readOffsets).to.deep.equal([0]);
    expect([isKnown('earlier'), isKnown('later')]).to.deep.equal([true, true]);
  });
});
