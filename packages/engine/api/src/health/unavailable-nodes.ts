// Reports all unavailable nodes as a single problem, including what would happen if one more node failed.
// Also reports broken links between running nodes.

import { hasCutLink } from '@tidemark/controller';
import { groupBy } from '@tidemark/core';
import { majorityOf } from '@tidemark/raft';
import { counted, named, type HealthInputs, type HealthReason } from './health-reason.ts';
import type { PartitionHealth } from './partition-health.ts';
import { silentVoterIds } from './quorum-reasons.ts';
import { replacementOutlook } from './repair-reasons.ts';

const ownReport = ({ self, reports }: HealthInputs) => reports?.find(({ nodeId }) => nodeId === self.nodeId);

const isReached = (nodeId: number, { self, reports = [] }: HealthInputs): boolean =>
  nodeId === self.nodeId || reports.some(({ reached }) => reached.includes(nodeId));

/**
 * Returns the fenced brokers, the silent voters and the nodes that answer no ping. Pings are needed because a
 * dead broker is not fenced while there is no active controller.
 */
export function unavailableNodeIds(inputs: HealthInputs): readonly number[] {
  const fenced = inputs.image.brokers().flatMap((broker) => (broker.fenced ? [broker.id] : []));
  const unreached = ownReport(inputs)?.unreached.filter((id) => !isReached(id, inputs)) ?? [];
  return [...new Set([...fenced, ...silentVoterIds(inputs), ...unreached])].sort((one, other) => one - other);
}

export function unavailableNodeReasons(
  inputs: HealthInputs,
  ids: readonly number[],
  partitions: PartitionHealth,
): HealthReason[] {
  if (ids.length === 0) return [];
  const { voters, leader } = inputs.quorum;
  const silent = silentVoterIds(inputs);
  // A fenced broker that responds still votes.
  const voting = voters.filter(
    ({ nodeId }) => !silent.includes(nodeId) && (!ids.includes(nodeId) || isReached(nodeId, inputs)),
  );
  const spareVoters = voting.length - majorityOf(voters.length);
  const sentences = [named(ids.map((id) => `node ${id} ${nodeState(id, inputs)}`))];
  if (leader !== undefined && spareVoters >= 0) {
    const { count } = partitions.underReplicated;
    if (count > 0)
      sentences.push(`${counted(count, 'partition')} can still be written and read, with fewer replicas`);
    // A voter that is only cut off from the leader may still form a majority with others.
    const hasDeadVoter = voters.some(({ nodeId }) => ids.includes(nodeId) && !isReached(nodeId, inputs));
    if (spareVoters === 0 && hasDeadVoter) {
      // A leader stops accepting records when it has had no active controller for a session timeout.
      sentences.push(
        `If node ${voting.map(({ nodeId }) => nodeId).join(' or ')} fails too, the controllers lose their majority, and all writes stop`,
      );
    } else if (partitions.atMinIsr.count > 0) {
      sentences.push(
        `If another broker fails, writes with acks=all stop in up to ${counted(partitions.atMinIsr.count, 'partition')}`,
      );
    }
    if (count > 0) sentences.push(...replacementOutlook(inputs));
  }
  return [
    {
      severity: spareVoters < 0 ? 'critical' : 'warning',
      what: 'unavailable-nodes',
      detail: sentences.join('. '),
      ...nextStep(ids, inputs),
    },
  ];
}

function nodeState(id: number, inputs: HealthInputs): string {
  const { image, reports = [] } = inputs;
  if (isReached(id, inputs))
    return image.broker(id)?.fenced === true ? 'runs, but is fenced' : 'runs, but does not vote';
  if (image.broker(id)?.inControlledShutdown === true) return 'was stopped';
  const probe = reports
    .flatMap(({ probes }) => probes)
    .find(({ nodeId, listener }) => nodeId === id && listener === 'PEER');
  const cause = probe?.result.cause ?? '';
  return cause === '' || cause === 'no response' ? 'does not respond' : `does not respond (${cause})`;
}

function nodeWithHost(id: number, { image, quorum }: HealthInputs): string {
  const endpoint =
    quorum.voters.find(({ nodeId }) => nodeId === id)?.endpoint ??
    image.broker(id)?.endpoints.find(({ name }) => name === 'PEER');
  return endpoint === undefined ? `node ${id}` : `node ${id} on ${endpoint.host}`;
}

function nextStep(ids: readonly number[], inputs: HealthInputs): Pick<HealthReason, 'remedy' | 'command'> {
  const { image, quorum } = inputs;
  const down = ids.filter((id) => !isReached(id, inputs));
  if (down.length === 0)
    return {
      remedy: 'wait if the node is starting; otherwise its log and /readyz have the cause',
      command: 'tidemark cluster info',
    };
  const start = `start ${named(down.map((id) => nodeWithHost(id, inputs)))}, or check the log and the network there`;
  const unused = image
    .brokers()
    .find(
      ({ id }) =>
        down.includes(id) &&
        image.replicaCounts(id).replicas === 0 &&
        !quorum.voters.some(({ nodeId }) => nodeId === (id as number)),
    );
  if (unused === undefined)
    return {
      remedy: `${start}; replace a disk or a host that is lost (docs/operations/quorum.md)`,
      command: 'tidemark cluster info',
    };
  return {
    remedy: `${start}; broker ${unused.id} has no replicas, so unregister it if it is permanently gone`,
    command: `tidemark cluster unregister --id ${unused.id}`,
  };
}

/** Returns the pairs of running nodes of which one gets no response from the other. */
export function brokenLinks(inputs: HealthInputs): readonly (readonly [number, number])[] {
  const links = (inputs.reports ?? []).flatMap(({ nodeId, unreached }) =>
    unreached
      .filter((id) => isReached(id, inputs))
      .map((id) => [Math.min(nodeId, id), Math.max(nodeId, id)] as const),
  );
  return [...groupBy(links, String).values()].map(([link]) => link);
}

export function brokenLinkReasons(inputs: HealthInputs): HealthReason[] {
  const links = brokenLinks(inputs);
  if (links.length === 0) return [];
  const impaired = [...new Set(links.flat())].filter((id) => hasCutLink(inputs.image, id));
  const effect =
    impaired.length === 0
      ? 'Writes, transactions and jobs that need this link wait until the controller has moved their leaders'
      : `The controller has moved the leaders away from ${named(impaired.map((id) => `broker ${id}`))}, wherever a better replica is in sync`;
  return [
    {
      severity: 'warning',
      what: 'broken-links',
      detail: `the link is cut or congested ${named(links.map(([one, other]) => `between node ${one} and node ${other}`))}. ${effect}`,
      remedy:
        'check the firewall, routes, DNS and certificates for the PEER listeners in both directions; the logs of these nodes have the cause',
      command: 'tidemark cluster info -o wide',
    },
  ];
}
