// Suggests fixes for a partition, safest first. Each step has a sentence and an optional command. Pure.
import type { PartitionStatus } from '@tidemark/client/admin';
import type { ExplainedReplica } from './explained-replica.ts';
import type { LeaderCandidate } from './leader-candidates.ts';
import type { PartitionState } from './partition-state.ts';

export interface NextStep {
  readonly text: string;
  /** Empty if there is no command. */
  readonly command: string;
}

/** A broker names this file in its error if the log has lost records. */
const ACCEPT_LOSS_FILE = 'accept-data-loss';

export function nextSteps(
  status: PartitionStatus,
  replicas: readonly ExplainedReplica[],
  candidates: readonly LeaderCandidate[],
  state: PartitionState,
): readonly NextStep[] {
  const steps: NextStep[] = [];
  const addStep = (text: string, command = ''): void => void steps.push({ text, command });
  const name = `${status.topic}:${status.partition}`;
  const leader = replicas.find(({ brokerId }) => brokerId === status.leaderId);
  if (state === 'offline' && status.leaderId < 0) offlineSteps(status, candidates, name, addStep);
  else if (leader?.note.includes('isolated') === true) {
    addStep(
      `Broker ${leader.brokerId} is the leader, but cannot reach the controller. Check its network. When its session expires, the controller elects another in-sync replica.`,
      'tidemark quorum status',
    );
  } else if (leader?.role === 'unknown') {
    addStep(
      `Broker ${leader.brokerId} is the leader, but does not respond. Check that its process is running and reachable. If it is down, the controller fences it and elects another leader.`,
      'tidemark cluster info',
    );
  }
  for (const { brokerId, note } of replicas.filter(({ role }) => role === 'unopened')) {
    addStep(
      `Broker ${brokerId} could not open the log. If its disk is full, free up space. Otherwise, check the file permissions, or restore lost files. The broker retries automatically; after any other repair, restart it.`,
    );
    if (brokerId === status.leaderId) {
      addStep(
        `Broker ${brokerId} remains the leader, because no other available replica is known to have all committed records. Start the brokers of the other in-sync or eligible replicas, if there are any.`,
      );
      if (note.includes(ACCEPT_LOSS_FILE)) {
        const directory = `LOG_DIR/${status.topic}-${status.partition}`;
        addStep(
          `Accept the loss only if neither another replica nor a backup has the records. Run this on broker ${brokerId}, with the value of log.dirs for LOG_DIR. The broker then serves the remaining records, and may use the offsets of lost ones again.`,
          `mkdir -p ${directory} && touch ${directory}/${ACCEPT_LOSS_FILE}`,
        );
      }
    }
  }
  for (const response of status.responses) {
    if (response.kind !== 'described' || response.replica.damage === '') continue;
    addStep(`Check the disk of broker ${response.brokerId}. ${response.replica.damage}`);
  }
  const behind = replicas.filter(({ membership }) => membership !== 'in-sync');
  for (const replica of state === 'offline' ? [] : behind) stepFor(replica, addStep);
  if (state === 'under-min-isr') {
    addStep(
      `Writes with acks=all are rejected until ${status.minInsyncReplicas} replicas are in sync. Lowering min.insync.replicas would allow them, but new records would be stored on fewer brokers.`,
    );
  }
  if (state !== 'offline' && status.replicas[0] !== status.leaderId) {
    const preferred = replicas[0];
    if (preferred?.membership === 'in-sync' && !preferred.fenced) {
      addStep(
        `Broker ${preferred.brokerId} is the preferred leader and in sync. It can be elected now.`,
        `tidemark partition elect-leader ${name}`,
      );
    }
  }
  return steps;
}

type AddStep = (text: string, command?: string) => void;

function stepFor({ brokerId, role, fenced, note }: ExplainedReplica, addStep: AddStep): void {
  if (fenced)
    addStep(`Start broker ${brokerId}. It catches up and rejoins the in-sync replicas automatically.`);
  else if (role === 'unopened') return;
  else if (role === 'absent') {
    addStep(
      `Wait until broker ${brokerId} has created its replica. If this takes minutes, check the broker's log.`,
    );
  } else if (role === 'unknown') {
    addStep(`Broker ${brokerId} does not respond. Check that it is reachable.`, 'tidemark cluster info');
  } else if (note.includes('waiting')) {
    addStep(
      `Broker ${brokerId} has stopped fetching (${note}). It resumes automatically once the cause is fixed.`,
    );
  } else {
    addStep(`Broker ${brokerId} is out of sync and catching up. Its lag should decrease.`);
  }
}

function offlineSteps(
  { inSyncReplicas, eligibleLeaderReplicas, lastKnownLeaderReplicas, lostReplicas }: PartitionStatus,
  candidates: readonly LeaderCandidate[],
  name: string,
  addStep: AddStep,
): void {
  const clean = candidates.filter(({ by }) => by === 'in-sync' || by === 'eligible');
  const ready = clean.find(({ available }) => available);
  if (ready !== undefined) {
    addStep(
      `Broker ${ready.brokerId} is available and can lead. The controller elects it automatically. Check again in a few seconds.`,
    );
    return;
  }
  const ids = inSyncReplicas.length > 0 ? inSyncReplicas : eligibleLeaderReplicas;
  if (ids.length > 0) {
    const which = ids.length === 1 ? `broker ${ids[0]}` : `one of the brokers ${ids.join(', ')}`;
    addStep(
      `Start ${which}. It has all committed records and becomes the leader automatically. Records that were only acknowledged with acks=1 may be lost.`,
    );
  } else if (lastKnownLeaderReplicas.length > 0) {
    addStep(
      `Start broker ${lastKnownLeaderReplicas.join(', ')}. It was the last leader, and no other replica is known to have more records.`,
    );
  } else {
    addStep(
      `The last complete copy is gone, because broker ${lostReplicas.join(', ')} has returned with another disk. If the former disk still exists, stop the broker and start it with that disk. The partition then continues by itself.`,
    );
  }
  const awaited = ids.length > 0 ? ids : lastKnownLeaderReplicas;
  const lost = ['that disk is', 'that broker is'][awaited.length] ?? 'those brokers are';
  // The copy that the election would choose, regardless of how many records the other replicas have.
  const chosen = candidates.find(({ by, available }) => (by === 'unclean' || by === 'retired') && available);
  if (chosen === undefined) {
    addStep('All replicas are on unavailable brokers. Start one of them first.');
    return;
  }
  addStep(
    `Run an unclean election only if ${lost} permanently lost. It elects broker ${chosen.brokerId}, which ${chosen.loss.text}.`,
    `tidemark partition elect-leader ${name} --unclean`,
  );
}
