// Causes the events whose work grows with the partitions, groups and streams of a cluster.
import { once } from 'node:events';
import { connect } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import { TOPIC } from '../../../test/integration/memory/filled-requests.ts';
import { grpcFrame, grpcHeaders } from './any-call.ts';
import { callAnyNode, fill, times, type Trial } from './trial.ts';

const ignore = (): void => undefined;

export async function causeEvents(trial: Trial): Promise<void> {
  const { measure, grpc, nodes } = trial;
  await fill(trial);
  await measure('a scrape', async () => (await fetch(`http://${nodes[0]!.listeners.HTTP}/metrics`)).text());
  await measure('the health of the cluster', () => callAnyNode(trial, 'DescribeClusterHealth', {}));

  await callAnyNode(trial, 'CreateTopic', { topic: 'small', partitionCount: 1 });
  const session = connect(`http://${nodes.at(-1)!.address}`).on('error', ignore);
  const open = (name: string, request: object): Promise<unknown> => {
    const stream = session.request(grpcHeaders(name)).on('error', ignore).resume();
    stream.write(grpcFrame(name, request));
    if (name === 'ReadRecords') stream.end();
    return once(stream, 'data', { signal: AbortSignal.timeout(60_000) });
  };
  await measure('opening 100 watches and 500 readers', async () => {
    for (let round = 0; round < 100; round++) {
      await open('WatchMetadata', { allTopics: true });
      await Promise.all(
        times(5, () => open('ReadRecords', { topic: 'small', follow: true, start: { latest: {} } })),
      );
    }
  });
  await measure('a new topic under these streams', () => grpc('CreateTopic', { topic: 'new' }));
  await measure('a broker is fenced', () => {
    nodes[0]!.freeze();
    return sleep(12_000);
  });
  await measure('the broker returns', () => {
    nodes[0]!.resume();
    return sleep(12_000);
  });
  await measure('electing the preferred leaders', () => grpc('ElectLeaders', { type: 1 }).then(ignore));
  await measure('deleting the topic and its offsets', () => grpc('DeleteTopic', { topic: TOPIC }));
  await measure('the streams end', () => {
    session.destroy();
    return sleep(1_000);
  });
}
