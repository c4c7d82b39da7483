// The cluster as a whole. These endpoints also respond without a quorum, and no response grows with the
// number of topics or groups.

import {
  brokerStatuses,
  clusterActivity,
  healthWithDrained,
  nodeAddress,
  quorumOverview,
} from '@tidemark/operations';
import * as z from 'zod';
import { query } from '../endpoint.ts';
import { attempt, statusOf } from '../errors.ts';
import { errorOutput, int64Output } from '../schemas.ts';

/**
 * Timeout of the health check. With a shorter timeout, the nodes would mistake a lost packet for a broken
 * link.
 */
const HEALTH_TIMEOUT_MS = 5_000;

const broker = z.object({
  id: z.int(),
  state: z.enum(['up', 'unfit', 'drained', 'stopping', 'fenced']),
  address: z.string().optional(),
  rack: z.string(),
  activity: z.object({ leaderCount: z.int(), replicaCount: z.int(), sizeBytes: z.number() }).optional(),
  traffic: z.object({ bytesInPerSecond: z.number(), bytesOutPerSecond: z.number() }).optional(),
  disk: z
    .object({
      path: z.string(),
      totalBytes: z.number(),
      usableBytes: z.number(),
      error: errorOutput.optional(),
    })
    .optional(),
  error: errorOutput.optional(),
});

const quorumReplica = z.object({
  nodeId: z.int(),
  directoryId: z.string(),
  lag: z.number().describe('In offsets; -1 if unknown.'),
  lastContactMs: z.number().describe('The time since the leader has heard from it; -1 if unknown.'),
});

const clusterSummary = z.object({
  movingPartitionCount: z.int(),
  sourceBrokerIds: z.array(z.int()).describe('The brokers from which running moves remove replicas.'),
  targetBrokerIds: z.array(z.int()).describe('The brokers to which running moves add replicas.'),
  hasBucket: z.boolean(),
  backupTimestampMs: z.number().describe('When the latest backup began; -1 if there is none.'),
});

const series = z.array(z.number().nullable()).describe('One value for each timestamp; null if unknown.');

export const clusterEndpoints = {
  cluster: query({
    summary: 'Counts brokers, topics and partitions. Needs no permission.',
    input: z.object({}),
    output: z.object({
      address: z.string().optional().describe('Of a running broker.'),
      brokerCount: z.int(),
      fencedBrokerCount: z.int(),
      topicCount: z.int().describe('Includes internal topics.'),
      partitionCount: z.int(),
      offlinePartitionCount: z.int(),
      underReplicatedPartitionCount: z.int(),
    }),
    async handle(_input, { admin }) {
      const cluster = await admin.cluster.describe({ allowStale: true });
      const brokers = cluster.nodes.filter(({ roles }) => roles.includes('broker'));
      const running = brokers.filter(({ fenced }) => !fenced);
      return {
        ...cluster,
        address: running[0] && nodeAddress(running[0]),
        brokerCount: brokers.length,
        fencedBrokerCount: brokers.length - running.length,
      };
    },
  }),
  'cluster/permission': query({
    summary: 'Checks for DESCRIBE on the cluster, which health, activity, brokers and the quorum need.',
    input: z.object({}),
    output: z.object({ isDenied: z.boolean() }),
    async handle(_input, { admin, brokerTimeoutMs, namespace }) {
      if (namespace !== undefined) return { isDenied: true };
      const { error } = await attempt(
        admin.cluster.describeQuorum({ allowStale: true, timeoutMs: brokerTimeoutMs }),
      );
      if (error !== undefined && statusOf(error) !== 403) throw error;
      return { isDenied: error !== undefined };
    },
  }),
  'cluster/health': query({
    summary: 'Lists the problems of the cluster, causes first, each with a fix.',
    input: z.object({}),
    output: z.object({
      healthy: z.boolean(),
      complete: z.boolean().describe('False if the active controller has not responded.'),
      nodeId: z.int(),
      reasons: z.array(
        z.object({
          severity: z.enum(['warning', 'critical']),
          what: z.string(),
          detail: z.string(),
          remedy: z.string(),
          command: z.string(),
        }),
      ),
      notes: z.array(z.string()).describe('What could not be checked.'),
      drainedBrokers: z.array(z.int()),
      summary: clusterSummary.optional(),
    }),
    handle: (_input, { admin }) => healthWithDrained(admin, HEALTH_TIMEOUT_MS),
  }),
  'cluster/activity': query({
    summary: 'Returns the throughput, latency and backlog of the last hour.',
    input: z.object({}),
    output: z.object({
      intervalMs: z.int().describe('0 if no broker records its activity.'),
      timestampsMs: z.array(z.number()),
      isPartial: z.array(z.boolean()).describe('For each timestamp, whether its values lack a broker.'),
      series: z.object({
        bytesInPerSecond: series,
        bytesOutPerSecond: series,
        recordsInPerSecond: series,
        recordsOutPerSecond: series,
        produceP50Ms: series,
        produceP99Ms: series,
        consumerLag: series,
        waitingJobs: series,
      }),
      unreachable: z.array(z.object({ brokerId: z.int(), error: errorOutput })),
    }),
    async handle(_input, { admin, brokerTimeoutMs }) {
      const { brokers, unreachable } = await admin.cluster.describeActivity({ timeoutMs: brokerTimeoutMs });
      if (brokers.length === 0 && unreachable[0] !== undefined) throw unreachable[0].error;
      return { ...clusterActivity({ brokers, unreachable }), unreachable };
    },
  }),
  'cluster/brokers': query({
    summary: 'Lists the brokers with their load and disk.',
    input: z.object({}),
    output: z.object({ rows: z.array(broker) }),
    async handle(_input, { admin, brokerTimeoutMs }) {
      const brokers = await brokerStatuses(admin, brokerTimeoutMs);
      return { rows: brokers.map((each) => ({ ...each, traffic: each.activity?.samples[0] })) };
    },
  }),
  'cluster/quorum': query({
    summary: 'Describes the controller quorum.',
    input: z.object({}),
    output: z.object({
      nodeId: z.int().describe('The node that has responded.'),
      leaderId: z.int(),
      term: z.int(),
      timeoutMs: z.number().describe('A node without contact for this time counts as unresponsive.'),
      commitOffset: int64Output,
      voters: z.array(quorumReplica),
      observers: z.array(quorumReplica),
      stale: errorOutput.optional().describe('Why this is not the view of the leader.'),
    }),
    async handle(_input, { admin, brokerTimeoutMs, config }) {
      const { quorum, stale } = await quorumOverview(admin, brokerTimeoutMs);
      return { ...quorum, stale, timeoutMs: config.get('controller.quorum.fetch.timeout.ms') };
    },
  }),
};
