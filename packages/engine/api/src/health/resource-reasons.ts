// Reports nodes whose disk, memory or connection limit keeps them from serving clients.

import { minInsyncReplicas, topicConfigOf } from '@tidemark/config';
import { effectiveConfig, establishedReplicaCount } from '@tidemark/controller';
import { groupBy, type NodeId } from '@tidemark/core';
import { counted, listed, named, type HealthInputs, type HealthReason } from './health-reason.ts';

export function resourceReasons(inputs: HealthInputs): HealthReason[] {
  return [
    ...diskReasons(inputs),
    ...spaceReasons(inputs),
    ...retentionReasons(inputs),
    ...overloadReasons(inputs),
    ...memoryReasons(inputs),
    ...connectionReasons(inputs),
  ];
}

function diskReasons({ image, quorum, hanging = [] }: HealthInputs): HealthReason[] {
  if (hanging.length === 0) return [];
  const isNeeded = (id: NodeId): boolean =>
    id === quorum.leader?.nodeId || image.broker(id)?.fenced === false;
  const nodes = named(hanging);
  return [
    {
      severity: hanging.some(isNeeded) ? 'critical' : 'warning',
      what: 'hanging-disks',
      detail: `${counted(hanging.length, 'node')} with a disk that does not respond: ${nodes}`,
      remedy: 'check the storage; the node returns without a restart when its disk works again',
      command: 'tidemark cluster info',
    },
  ];
}

function overloadReasons({ reports = [] }: HealthInputs): HealthReason[] {
  return reports.flatMap(({ nodeId, overload }) => {
    if (overload === undefined) return [];
    const { refusedCount, maxWaitMs, owners } = overload;
    const causes = owners.map(({ owner, percent }) => `${owner} (${percent} %)`).join(', ');
    return {
      severity: 'warning',
      what: 'overloaded-nodes',
      detail:
        `node ${nodeId} was overloaded in the last minute: it refused ${counted(refusedCount, 'call')}, and others waited ` +
        `for up to ${maxWaitMs} ms${causes === '' ? '' : `; the load came from ${causes}`}`,
      remedy:
        'let these clients send larger batches or use all brokers, or add brokers (docs/operations/overload.md)',
      command: 'tidemark connection list',
    };
  });
}

function memoryReasons({ reports = [] }: HealthInputs): HealthReason[] {
  const refusing = reports.filter(({ hasRefusedCallers }) => hasRefusedCallers).map(({ nodeId }) => nodeId);
  if (refusing.length === 0) return [];
  return [
    {
      severity: 'warning',
      what: 'refused-callers',
      detail: `${listed('broker', refusing)} refused or ended calls for lack of memory in the last minute`,
      remedy:
        'close unused streams, spread the clients over more brokers, or raise client.heap.max.bytes or client.buffer.max.bytes, whichever the errors name (docs/operations/memory.md)',
      command: 'tidemark connection list',
    },
  ];
}

function spaceReasons(inputs: HealthInputs): HealthReason[] {
  const { reports = [] } = inputs;
  const full = reports.filter(({ freeDiskBytes }) => freeDiskBytes === 0).map(({ nodeId }) => nodeId);
  if (full.length === 0) return [];
  const isRefusing = full.length === reports.length || needsFullNodes(inputs, full);
  const effect = isRefusing
    ? 'partitions without enough other replicas refuse producers, so that reads, commits and deletions can go on'
    : 'brokers with room lead all partitions and accept writes';
  return [
    {
      severity: isRefusing ? 'critical' : 'warning',
      what: 'full-disks',
      detail: `the disk is full on ${listed('node', full)}: ${effect}`,
      remedy:
        "delete records or topics, lower their retention, or enlarge the disk; a topic's own setting applies at once, and writes resume without a restart (docs/operations/disk-failures.md)",
      command: 'tidemark disk',
    },
  ];
}

/** Whether a partition cannot do without its replicas on the `full` nodes. */
function needsFullNodes({ image, config }: HealthInputs, full: readonly number[]): boolean {
  const common = effectiveConfig(image, config);
  for (const { partitions, configs } of image.topics()) {
    const topic = topicConfigOf(common, configs);
    for (const partition of partitions) {
      const { leader, isr } = partition;
      const required = minInsyncReplicas(topic, establishedReplicaCount(partition));
      const withRoom = isr.filter((id) => !full.includes(id)).length;
      if (full.includes(leader) || withRoom < Math.min(isr.length, required)) return true;
    }
  }
  return false;
}

function retentionReasons({ reports = [] }: HealthInputs): HealthReason[] {
  const logs = reports
    .flatMap(({ oversizedLogs }) => oversizedLogs)
    .sort((one, other) => other.heldBytes - one.heldBytes);
  return [...groupBy(logs, ({ holder }) => holder)].map(([holder, held]) => {
    const sizes = held.map(({ name, heldBytes }) => `${name} (${Math.ceil(heldBytes / 2 ** 20)} MiB)`);
    return {
      severity: 'warning',
      what: 'held-retention',
      detail: `disk space beyond the retention limits is kept for ${holder}: ${named(sizes)}`,
      remedy:
        'let workers finish the backlog, resend or discard dead jobs, or raise the retention limits (docs/reference/queues.md)',
      command: 'tidemark queue list',
    };
  });
}

function connectionReasons({ reports = [] }: HealthInputs): HealthReason[] {
  const full = reports.flatMap(({ nodeId, listeners, maxConnections }) =>
    listeners
      .filter(
        ({ name, connectionCount }) => /^(CLIENT|KAFKA)/.test(name) && connectionCount >= maxConnections,
      )
      .map(({ name, connectionCount }) => `${name} of node ${nodeId} has ${connectionCount}`),
  );
  if (full.length === 0) return [];
  return [
    {
      severity: 'critical',
      what: 'refused-connections',
      detail: `new connections are refused because max.connections is reached: ${named(full)}`,
      remedy: 'close unused connections, or raise max.connections',
      command: 'tidemark connection list',
    },
  ];
}
