// A leader of an event log that has lost the other nodes, and so cannot know whether it was replaced.
import { once } from 'node:events';
import { expect } from 'chai';
import { Channel, logService } from '@tidemark/grpc';
import type { JobEventStreamResponseOutput } from '@tidemark/messages';
import { eventually } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';

describe('the leader of an event log @extended', () => {
  let cluster: Cluster;
  let channel: Channel | undefined;
  before(async () => {
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
      settings: ONLY_KILLS_FAIL_OVER,
    });
  });
  after(async () => {
    channel?.close();
    await cluster.dispose();
  });

  async function query(linearizable: boolean): Promise<string> {
    const stream = channel!.stream(logService.JobEventStream).on('error', () => undefined);
    stream.write({ queue: 'mails', queries: [{ linearizable }] });
    const [{ error }] = (await once(stream, 'data')) as [JobEventStreamResponseOutput];
    stream.cancel();
    return error?.name ?? 'read';
  }

  it('answers a linearizable query only while the controllers confirm it', async () => {
    const admin = cluster.admin();
    await admin.queues.declare('mails', {});
    const { partitions } = await admin.topics.describe('mails-job-events');
    const leader = cluster.node(partitions[0]!.leaderId);
    channel = new Channel(leader.address);
    await eventually('a confirmed read', async () => expect(await query(true)).to.equal('read'));

    await Promise.all(cluster.nodes.filter((node) => node !== leader).map(({ server }) => server.kill()));
    expect(await query(false)).to.equal('read');
    expect(await query(true)).to.equal('NOT_LEADER_OR_FOLLOWER');
  });
});
