// A coordinator that has loaded its groups deletes the empty share groups whose topics are gone. After a
// restore, all groups are empty, and some of their topics have lost their records.
import { expect } from 'chai';
import { Producer, ShareConsumer, stringDeserializer } from '@tidemark/client';
import { BackedUpCluster, TIERED } from '@tidemark/simulation/fixtures';

const UNCHANGED_GROUPS = { 'of-kept': ['kept'], 'of-excluded': ['excluded'], 'of-damaged': ['damaged'] };
const GROUPS = {
  ...UNCHANGED_GROUPS,
  'of-deleted': ['deleted'],
  'of-kept-and-deleted': ['kept', 'deleted'],
};
const TOPICS = ['kept', 'excluded', 'damaged', 'deleted'];

async function send({ fixture }: BackedUpCluster, topics: readonly string[], value: string): Promise<void> {
  await using producer = new Producer(fixture.main.options);
  for (const topic of topics) await producer.send({ topic, value });
}

/** Returns what a member of each group receives within three seconds. */
async function consume(
  { fixture }: BackedUpCluster,
  groups: Readonly<Record<string, string[]>>,
): Promise<string[]> {
  const received: string[] = [];
  const consumers = Object.entries(groups).map(([groupId, topics]) => {
    const options = { ...fixture.main.options, groupId, topics, valueDeserializer: stringDeserializer };
    const consumer = new ShareConsumer(options);
    void consumer.run(({ record }) => void received.push(`${groupId}: ${record.value}`));
    return consumer;
  });
  await fixture.pause(3_000);
  await Promise.all(consumers.map((consumer) => consumer.close()));
  return received.sort();
}

async function shareGroups({ admin }: BackedUpCluster): Promise<string[]> {
  const { groups, incomplete } = await admin.groups.list();
  expect(incomplete).to.deep.equal([]);
  return groups.map(({ groupId }) => groupId);
}

describe('share groups after a partial restore @extended', () => {
  it('keep their positions, unless all their topics were deleted before the backup', async () => {
    const lost = await BackedUpCluster.run(
      async (cluster) => {
        await cluster.createTopics(['kept', 'damaged', 'deleted'], TIERED);
        await cluster.createTopics(['excluded'], { 'backup.enable': 'false' });
        for (const groupId of Object.keys(GROUPS))
          await cluster.fixture.configureGroup(groupId, { 'share.auto.offset.reset': 'earliest' });
        await send(cluster, TOPICS, 'old');
        expect(await consume(cluster, GROUPS)).to.have.length(6);
        await cluster.admin.topics.delete('deleted');
        await cluster.upload();
        await cluster.backUp();
        expect(await shareGroups(cluster)).to.have.members(Object.keys(GROUPS));
      },
      { maxEvents: 1_000_000 },
    );
    await lost.successor(
      async (cluster) => {
        const { bucket } = cluster.fixture.store;
        for (const key of bucket.keys().filter((each) => each.includes('/damaged/'))) bucket.delete(key);
        const { topics } = await cluster.restore({ allowIncomplete: true });
        expect(topics.find(({ topic }) => topic === 'damaged')).to.include({ lostOffsets: 1 });
        await cluster.fixture.pause(5_000);
        const remaining = { ...UNCHANGED_GROUPS, 'of-kept-and-deleted': ['kept'] };
        expect(await shareGroups(cluster)).to.have.members(Object.keys(remaining));
        await send(cluster, ['kept', 'excluded', 'damaged'], 'new');
        expect(await consume(cluster, remaining)).to.deep.equal(
          Object.keys(remaining)
            .map((groupId) => `${groupId}: new`)
            .sort(),
        );
      },
      { maxEvents: 1_000_000 },
    );
  });
});
