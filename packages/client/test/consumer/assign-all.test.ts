// Consumers that each read all partitions of some topics without a group, including partitions created later.
// Runs on a fake cluster.
import { expect } from 'chai';
import {
  stringDeserializer,
  type AssignmentChange,
  type Consumer,
  type ConsumerOptions,
} from '@tidemark/client';
import { batchOf } from '../batches.ts';
import { quiet, until } from '../fakes/test-clock.ts';
import { pollValues, rejection, startFixture, type Fixture } from '../fixture.ts';

type Reader = Consumer<Uint8Array, string>;

describe('assignAll', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = await startFixture(2);
    fixture.cluster.addTopic('prices', 2);
  });
  afterEach(() => fixture.stop());

  const reader = (
    config: ConsumerOptions['config'] = {},
    options: Partial<ConsumerOptions<Uint8Array, string>> = {},
  ): Reader =>
    fixture.consumer<Uint8Array, string>({ valueDeserializer: stringDeserializer, config, ...options });

  const earliest = { 'auto.offset.reset': 'earliest' } as const;

  function place(topic: string, partition: number, ...values: string[]): void {
    fixture.cluster.partition(topic, partition).place(batchOf(values));
    fixture.cluster.pumpAll();
  }

  const placesOf = ({ assignment }: Reader): string[] =>
    assignment.map(({ topic, partition }) => `${topic}-${partition}`).sort();

  /** All brokers learn about a change and notify their watchers. */
  async function changed(): Promise<void> {
    await until(() => fixture.cluster.brokers.some(({ watches }) => watches.size > 0));
    fixture.cluster.announce();
    await quiet();
  }

  it('delivers every record to every consumer', async () => {
    place('prices', 0, 'a');
    place('prices', 1, 'b');
    const [one, two] = [reader(earliest), reader(earliest)];
    expect(await one.assignAll(['prices'])).to.deep.equal([
      { topic: 'prices', partition: 0 },
      { topic: 'prices', partition: 1 },
    ]);
    expect((await pollValues(one, 2)).sort()).to.deep.equal(['a', 'b']);
    place('prices', 0, 'c');
    expect(await pollValues(one, 1)).to.deep.equal(['c']);
    await two.assignAll(['prices']);
    expect((await pollValues(two, 3)).sort()).to.deep.equal(['a', 'b', 'c']);
    expect(fixture.coordinator.describe('billing'), 'no group exists').to.equal(undefined);
  });

  it('reads new partitions from the start, even with auto.offset.reset=latest', async () => {
    place('prices', 0, 'old');
    const changes: AssignmentChange[] = [];
    const one = reader({ 'auto.offset.reset': 'latest' });
    await one.assignAll(/^prices/, { onChange: (change) => changes.push(change) });
    await one.position({ topic: 'prices', partition: 0 });
    await one.position({ topic: 'prices', partition: 1 });
    fixture.cluster.addTopic('prices-eu', 1);
    fixture.cluster.addTopic('orders', 1);
    place('prices-eu', 0, 'first');
    await changed();
    expect(placesOf(one)).to.deep.equal(['prices-0', 'prices-1', 'prices-eu-0']);
    expect(await pollValues(one, 1)).to.deep.equal(['first']);
    fixture.cluster.topic('prices').grow(3);
    place('prices', 2, 'new partition');
    await changed();
    expect(await pollValues(one, 1)).to.deep.equal(['new partition']);
    expect(changes.map(({ added, removed }) => [added.length, removed.length])).to.deep.equal([
      [2, 0],
      [1, 0],
      [1, 0],
    ]);
  });

  it('starts at the positions given by the application', async () => {
    place('prices', 0, 'a', 'b', 'c');
    place('prices', 1, 'x', 'y');
    const positions = new Map([[0, 2]]);
    const one = reader(earliest);
    await one.assignAll(['prices'], { position: ({ partition }) => positions.get(partition) });
    expect((await pollValues(one, 3)).sort()).to.deep.equal(['c', 'x', 'y']);
  });

  it('resumes when a missing topic reappears, and starts at the beginning of a recreated topic', async () => {
    place('prices', 0, 'a');
    const one = reader(earliest);
    await one.assignAll(['prices']);
    expect(await pollValues(one, 1)).to.deep.equal(['a']);
    const topic = fixture.cluster.topic('prices');
    fixture.cluster.topics.delete('prices');
    await changed();
    expect(placesOf(one)).to.deep.equal([]);
    expect(await one.poll(), 'no error').to.deep.equal([]);
    fixture.cluster.topics.set('prices', topic);
    await changed();
    place('prices', 0, 'b');
    expect(await pollValues(one, 1)).to.deep.equal(['b']);
    fixture.cluster.addTopic('filler');
    fixture.cluster.addTopic('prices', 1);
    place('prices', 0, 'of another topic');
    await changed();
    expect(placesOf(one)).to.deep.equal(['prices-0']);
    expect(await pollValues(one, 1)).to.deep.equal(['of another topic']);
  });

  it('keeps a topic that a broker with older metadata does not know yet', async () => {
    const { cluster, clock } = fixture;
    cluster.metadataOffset = 10;
    const one = reader({ ...earliest, 'metadata.max.age.ms': 20_000 });
    await one.assignAll(/^prices/);
    await until(() => cluster.brokers.some(({ watches }) => watches.size > 0));
    await quiet();
    const responded = cluster.metadataRequests;
    cluster.requestedMetadata = (names, all) => {
      cluster.metadataRequests += 1;
      return { ...cluster.metadata(names, all), topics: [], metadataOffset: 9 };
    };
    clock.advance(20_000);
    await until(() => cluster.metadataRequests > responded);
    await quiet();
    expect(placesOf(one)).to.deep.equal(['prices-0', 'prices-1']);
  });

  it('reads a subscribed topic that is created later', async () => {
    const one = reader();
    expect(await one.assignAll(['later'])).to.deep.equal([]);
    fixture.cluster.addTopic('later', 1);
    place('later', 0, 'a');
    await changed();
    expect(await pollValues(one, 1)).to.deep.equal(['a']);
  });

  it('commits its positions to its own group, if it has one', async () => {
    place('prices', 0, 'a', 'b');
    const one = reader(earliest, { groupId: 'instance-1' });
    await one.assignAll(['prices']);
    await pollValues(one, 2);
    await one.commit();
    await one.close();
    place('prices', 0, 'c');
    const again = reader(earliest, { groupId: 'instance-1' });
    await again.assignAll(['prices']);
    expect(await pollValues(again, 1)).to.deep.equal(['c']);
  });

  it('reports errors of the listener, and ends with the next assignment', async () => {
    const errors: unknown[] = [];
    const one = reader({}, { onError: (error) => errors.push(error) });
    await one.assignAll(['prices'], {
      onChange: () => {
        throw new Error('no room');
      },
    });
    expect(errors.map(String)).to.deep.equal(['Error: no room']);
    one.assign([{ topic: 'prices', partition: 1 }]);
    fixture.cluster.topic('prices').grow(4);
    fixture.cluster.announce();
    await quiet();
    expect(placesOf(one)).to.deep.equal(['prices-1']);
    expect((await rejection(one.commit())).message).to.match(/INVALID_GROUP_ID/);
    expect(() => one.subscribe(['prices'])).to.throw(/assignAll/);
  });

  it('leaves no watches or timers after close', async () => {
    const one = reader();
    await one.assignAll(/./);
    await until(() => fixture.cluster.brokers.some(({ watches }) => watches.size > 0));
    await one.close();
    await until(() => fixture.cluster.brokers.every(({ watches }) => watches.size === 0));
    fixture.coordinator.stop();
    await quiet();
    expect(fixture.clock.pending).to.equal(0);
  });
});
