import { expect } from 'chai';
import { isFailure, type Failure } from '@tidemark/core';
import { restore, startBeside } from './restore-calls.ts';
import { addressOf, range, TIERED, TieredCluster, type Settings } from './tiered-cluster.ts';

type Target = readonly [topic: string, partition: number];

const T0: Target = ['t', 0];
const T1: Target = ['t', 1];
const U0: Target = ['u', 0];
const NOT_UPLOADING = { 'remote.log.copy.disable': true, 'local.retention.ms': -2 };

/** Writes `count` records to each target in a transaction. Resolves with the function that ends it. */
async function begin(cluster: TieredCluster, id: string, targets: readonly Target[], count = 2) {
  const send = async (request: object): Promise<object> => {
    const { transactions } = cluster.leader;
    const sent = transactions.send({ transactionalId: id, ...request } as never);
    const response: object | Failure = await cluster.clock.settle(sent.response);
    return isFailure(response) ? expect.fail(response.message) : response;
  };
  const producer = await send({ type: 'initProducerId', timeoutMs: 60_000, expected: undefined });
  const partitions = targets.map(([topic, partition]) => ({ topic, partition }));
  await send({ ...producer, type: 'addPartitions', partitions, clientVersion: 2 });
  for (const target of targets) {
    for (const at of range(0, count / 2)) {
      const build = { ...producer, baseSequence: 2 * at, isTransactional: true };
      await cluster.produce([at, at], { address: addressOf(...target), build, transactionalId: id });
    }
  }
  return async (commit = true): Promise<void> => {
    await send({ ...producer, type: 'endTransaction', commit, clientVersion: 2 });
    await cluster.clock.advance(1_500);
  };
}

const commit = async (cluster: TieredCluster, targets: readonly Target[]) =>
  (await begin(cluster, 'a', targets))();

/** `t` has two partitions. The second broker leads `u`, so that its markers cross the network. */
async function startSource(settingsOfU: Settings = TIERED): Promise<TieredCluster> {
  const source = await TieredCluster.start(2);
  await source.create({}, { name: '__transaction_state' });
  await source.create(TIERED, { partitions: 2 });
  await source.create(settingsOfU, { name: 'u', replicas: [2] });
  return source;
}

async function warningsAfterLoss(source: TieredCluster, storedTopic = 't'): Promise<string> {
  const { warnings } = await restore(await startBeside(source), { storedTopic, validateOnly: true });
  return warnings.join('\n');
}

describe('the transactions of a restored topic', () => {
  it('are not mentioned if they are whole, aborted or absent, however long another partition has been idle', async () => {
    const source = await startSource({});
    expect(await warningsAfterLoss(source)).to.equal('');
    await commit(source, [T0, T1]);
    await commit(source, [T0]);
    await (
      await begin(source, 'b', [T0, U0])
    )(false);
    expect(await warningsAfterLoss(source)).to.equal('');
  });

  it('are reported if another topic has not uploaded its part, also after a restart and later uploads @extended', async () => {
    const source = await startSource();
    await commit(source, [T0, U0]);
    expect(await warningsAfterLoss(source)).to.equal('');
    await source.stopNode(2);
    await source.startNode(2);
    await source.clock.advance(1_000);
    await source.alter(NOT_UPLOADING);
    await commit(source, [T1, U0]);
    await source.stopNode(2);
    await source.startNode(2);
    await source.clock.advance(1_000);
    await commit(source, [U0]);
    expect(await warningsAfterLoss(source, 'u')).to.match(
      /^partition 0: the transaction of producer \d+ that was committed at .* \(offset 5\) is incomplete, because its commit is missing in t-1\. Check all earlier ones, too\.$/,
    );
    expect(await warningsAfterLoss(source)).to.equal('');
    await source.alter({ 'remote.log.copy.disable': false, 'local.retention.ms': 200 });
    await source.clock.advance(1_500);
    expect(await warningsAfterLoss(source, 'u')).to.equal('');
  });

  it('are reported if they wrote to a topic that is not tiered', async () => {
    const source = await startSource({});
    await commit(source, [T0, U0]);
    expect(await warningsAfterLoss(source)).to.include('It also wrote to u, which is not in the bucket');
  });

  it('are doubted if a partition ends within one, until its commit is uploaded', async () => {
    const source = await startSource();
    const endFirst = await begin(source, 'a', [T0]);
    const endSecond = await begin(source, 'b', [T0]);
    await endFirst();
    expect(await warningsAfterLoss(source)).to.match(/begins at offset 0 may be incomplete/);
    await endSecond();
    expect(await warningsAfterLoss(source)).to.equal('');
  });

  it('are doubted if they were committed before the topic was tiered', async () => {
    const source = await TieredCluster.start();
    await source.create({}, { name: '__transaction_state' });
    await source.create({}, { partitions: 2 });
    await commit(source, [T0, T1]);
    await source.alter(TIERED);
    await source.clock.advance(1_500);
    expect(await warningsAfterLoss(source)).to.include('Their partitions are not known');
  });

  it('name the topics that must be restored with it, and are doubted if the source has moved on in between @extended', async () => {
    const source = await startSource();
    await commit(source, [T0, U0]);
    const drill = await startBeside(source);
    expect((await restore(drill)).awaitedTopics).to.deep.equal(['u']);
    const second = { storedTopic: 'u', topic: 'u', validateOnly: true };
    expect(await restore(drill, second)).to.deep.include({ awaitedTopics: [], warnings: [] });
    await commit(source, [T0, U0]);
    expect((await restore(drill, second)).warnings.join()).to.include('from an earlier state');
  });
});
