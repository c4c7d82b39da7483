// Checks that this client reaches each running broker at its advertised address. The nodes cannot check that,
// because the client may be in another network.
import { TidemarkError } from '@tidemark/core';
import { clusterService } from '@tidemark/grpc';
import type { Connection } from '../connection/transport.ts';
import { brokerAddress } from '../metadata/broker-addresses.ts';
import type { AdminContext } from './admin-context.ts';
import { callAllBrokers } from './call-all-brokers.ts';
import type { ClusterHealth } from './quorum-types.ts';

const TIMEOUT_MS = 5_000;
/**
 * Timeout for asking a broker whether it knows a controller. It is short because most brokers are probably
 * down when there is no controller.
 */
const SEARCH_TIMEOUT_MS = 1_000;
/**
 * Number of requests sent to a bootstrap address to detect a load balancer, which shows as responses from
 * different nodes. A balancer that picks one of three brokers at random goes undetected once in 177,000
 * checks.
 */
const BALANCER_CALLS = 12;

export async function checkReachability(
  { wiring: { connections }, any }: AdminContext,
  brokerIds: readonly number[],
  timeoutMs = TIMEOUT_MS,
): Promise<Pick<ClusterHealth, 'reasons' | 'notes'>> {
  if (brokerIds.length === 0) return { reasons: [], notes: [] };
  const identify = (channel: Connection) => channel.unary(clusterService.GetMetadata, {}, { timeoutMs });
  const cluster = await any.read(clusterService.GetMetadata, {}, timeoutMs);
  const brokers = new Map(
    cluster.brokers
      .filter(({ id, fenced }) => !fenced && brokerIds.includes(id))
      .map((each) => [each.id, each]),
  );
  const errors = await callAllBrokers(connections, [...brokers.values()], async (channel, brokerId) => {
    const { clusterId, nodeId } = await identify(channel);
    if (clusterId !== cluster.clusterId)
      throw new TidemarkError('BROKER_NOT_AVAILABLE', `a node of the cluster ${clusterId} listens there`);
    if (nodeId !== brokerId) throw new TidemarkError('BROKER_NOT_AVAILABLE', `node ${nodeId} listens there`);
  });
  // A broker that refuses the call is overloaded, but its address works.
  const failed = errors.filter(({ error }) => error.error !== 'THROTTLING_QUOTA_EXCEEDED');
  const isShared = new Set([...brokers.values()].map(brokerAddress)).size === 1;
  if (failed.length > 0 && (failed.length === brokers.size || isShared)) {
    const entry =
      connections.bootstrap.find((each) => connections.hasResponded(each)) ?? connections.bootstrap[0]!;
    const responses = await Promise.allSettled(
      Array.from({ length: BALANCER_CALLS }, () => identify(connections.channel(entry))),
    );
    const nodeIds = new Set(
      responses.flatMap((each) => (each.status === 'fulfilled' ? [each.value.nodeId] : [])),
    );
    if (nodeIds.size > 1) {
      const note = `this client reaches the brokers only through the load balancer at ${entry}, which is enough for generated gRPC stubs, but not for the client library`;
      return { reasons: [], notes: [note] };
    }
  }
  return {
    reasons: failed.map(({ brokerId, error }) => ({
      severity: 'critical',
      what: 'unreachable-brokers',
      detail: `broker ${brokerId} runs, but this client cannot use its advertised address ${brokerAddress(brokers.get(brokerId)!)}: ${error.message}`,
      remedy: `correct advertised.listeners of broker ${brokerId}; if the address is right, check DNS, the firewall and the certificate from this machine`,
      command: 'tidemark cluster info -o wide',
    })),
    notes: [],
  };
}

/** Returns the connection to a broker that knows an active controller. */
export async function findBrokerWithController({
  wiring,
  brokers,
}: AdminContext): Promise<Connection | undefined> {
  let found: Connection | undefined;
  await callAllBrokers(wiring.connections, await brokers(), async (channel) => {
    const { controllerId } = await channel.unary(
      clusterService.GetMetadata,
      {},
      { timeoutMs: SEARCH_TIMEOUT_MS },
    );
    if (controllerId >= 0) found = channel;
  });
  return found;
}
