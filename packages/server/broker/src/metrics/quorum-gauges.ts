// Gauges for this node's view of the metadata quorum. The names are Tidemark's own, because Kafka exposes
// these metrics only through JMX.

import type { ProcessContext } from '../grpc/grpc-context.ts';
import { singleSample, type AddGauge } from './gauge.ts';

export function addQuorumGauges(add: AddGauge, { metadata, self }: ProcessContext): void {
  add('tidemark_quorum_term', 'Term of the metadata quorum.', [], () => singleSample(metadata.term));
  add(
    'tidemark_quorum_leader_id',
    'ID of the node that leads the metadata quorum, or -1 if there is no known leader.',
    [],
    () => singleSample(metadata.leader?.nodeId ?? -1),
  );
  add('tidemark_quorum_voters', 'Number of voters in the metadata quorum.', [], () =>
    singleSample(metadata.quorum.voters.length),
  );
  add('tidemark_active_controller', '1 if this node is the active controller, otherwise 0.', [], () =>
    singleSample(metadata.isActive ? 1 : 0),
  );
  add('tidemark_metadata_commit_offset', 'Commit offset of the metadata log on this node.', [], () =>
    singleSample(metadata.quorum.commitOffset),
  );
  add(
    'tidemark_metadata_applied_offset',
    'Offset up to which this node has applied the metadata log.',
    [],
    () => singleSample(metadata.appliedOffset),
  );
  add('tidemark_metadata_snapshot_offset', 'End offset of the latest metadata snapshot.', [], () =>
    singleSample(metadata.quorum.snapshotOffset),
  );
  add(
    'tidemark_metadata_lag_records',
    'Number of committed metadata records that this node has not applied.',
    [],
    () => singleSample(Math.max(0, metadata.quorum.commitOffset - metadata.appliedOffset)),
  );
  add(
    'tidemark_quorum_replica_lag_records',
    'Number of metadata records that a replica is behind the leader. Reported only by the leader of the quorum.',
    ['node', 'votes'],
    function* () {
      const { logEndOffset, replicas } = metadata.quorum;
      for (const { key, isVoter, matchOffset } of replicas) {
        if (key.nodeId === (self as number)) continue;
        const labels = { node: key.nodeId, votes: String(isVoter) };
        yield { labels, value: Math.max(0, logEndOffset - Math.max(0, matchOffset)) };
      }
    },
  );
}
