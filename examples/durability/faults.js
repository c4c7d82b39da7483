// The faults of the demo. Each one gets a new cluster with a running writer for every combination of
// settings, and ends with all brokers running.
import { setTimeout as sleep } from 'node:timers/promises';
import { FOLLOWERS, LEADER } from './cluster.js';

const topicsOf = (writers) => writers.map(({ topic }) => topic);

/** The outage lasts at least `outageMs`, and until every writer has a response to it. */
async function stopFollowers(ids, { cluster, writers, outageMs }) {
  for (const id of ids) await cluster.stop(id);
  await cluster.untilPartitions('the followers have left', topicsOf(writers), ({ inSyncReplicas }) =>
    ids.every((id) => !inSyncReplicas.includes(id)),
  );
  await Promise.all([
    sleep(outageMs),
    ...writers.map((writer) => writer.untilNext('acknowledged', 'refused')),
  ]);
}

export const FAULTS = [
  {
    title: 'The leader is cut off from its followers and then killed',
    async run({ cluster, writers, outageMs }) {
      cluster.cutOff(LEADER);
      // After broker.unreachable.timeout.ms (1.2 s), the leader would be replaced and stop acknowledging.
      const unreplicated = writers.filter(({ combination }) => combination.acks !== 'all');
      await Promise.all([sleep(500), ...unreplicated.map((writer) => writer.untilNext('acknowledged'))]);
      await cluster.kill(LEADER);
      await cluster.untilPartitions('a follower leads', topicsOf(writers), ({ leaderId }) =>
        FOLLOWERS.includes(leaderId),
      );
      await sleep(outageMs);
      await cluster.startNode(LEADER);
    },
  },
  {
    title: 'One follower is stopped',
    async run(trial) {
      await stopFollowers([FOLLOWERS[0]], trial);
      await trial.cluster.startNode(FOLLOWERS[0]);
    },
  },
  {
    title: 'Both followers are stopped, and then the leader is killed and loses its disk',
    async run(trial) {
      const { cluster, writers } = trial;
      await stopFollowers(FOLLOWERS, trial);
      await cluster.kill(LEADER);
      await cluster.eraseDisk(LEADER);
      await Promise.all(FOLLOWERS.map((id) => cluster.startNode(id)));
      // With min.insync.replicas=1, no follower is known to have all committed records. An operator must
      // accept the loss.
      const stuck = writers.filter(({ combination }) => combination.minInSync === 1);
      const hasLeader = ({ leaderId }) => FOLLOWERS.includes(leaderId);
      await cluster.untilPartitions(
        'a follower leads',
        topicsOf(writers.filter((each) => !stuck.includes(each))),
        hasLeader,
      );
      await cluster.admin.cluster.electLeaders(
        'unclean',
        stuck.map(({ topic }) => ({ topic, partition: 0 })),
      );
      await cluster.untilPartitions('the unclean election has ended', topicsOf(stuck), hasLeader);
      await cluster.startNode(LEADER);
    },
  },
];
