// Creates the report of this node. All checks run at the same time, and each ends within the requested time.

import { withTimeout, type RecentLoad } from '@tidemark/async';
import { brokerConfigWith } from '@tidemark/config';
import { type NodeContext, isBrokerContext } from '../node-context.ts';
import { probedEndpoints, proberIds } from './advertised-addresses.ts';
import { ping, SUSPECTED_WAIT_MS, type ReportRequest } from './health-calls.ts';
import type { NodeReport, ProbeResult } from './node-report.ts';
import { sharedSettings } from './shared-settings.ts';
import { findSlowFollowers } from './slow-followers.ts';

const MAX_OWNERS = 3;
/** How long the health check reports that a call was refused or ended for lack of memory. */
const SHORTAGE_REPORTED_MS = 60_000;
const NO_RESPONSE: ProbeResult = { outcome: 'failed', cause: 'no response', remoteAddress: '' };

export async function inspectNode(context: NodeContext, request: ReportRequest): Promise<NodeReport> {
  const { self, clock, metadata, listenerInspector, memory } = context;
  const others = [...request.running, ...request.suspected].filter((id) => id !== self);
  const [pongs, probes, slowFollowers] = await Promise.all([
    Promise.all(others.map((id) => ping(context, id, waitMsFor(id, request)))),
    probeAddresses(context, request),
    findSlowFollowers(context, request),
  ]);
  const { image } = metadata;
  const config = brokerConfigWith(context.config, image.brokerConfigs(''), image.brokerConfigs(self));
  return {
    nodeId: self,
    wallMs: Math.floor(clock.hostWallMs?.() ?? clock.wallMs()),
    reached: others.filter((_, at) => pongs[at] === true),
    unreached: others.filter((_, at) => pongs[at] === false),
    probes,
    listeners: listenerInspector?.statuses() ?? [],
    maxConnections: Math.min(config.get('max.connections'), Number.MAX_SAFE_INTEGER),
    settings: sharedSettings(config),
    slowFollowers,
    overload: overloadOf(context.scheduler.recentLoad),
    hasRefusedCallers: clock.monotonicMs() - memory.lastShortageMs < SHORTAGE_REPORTED_MS,
    oversizedLogs: context.replicas?.thinning.oversized ?? [],
    freeDiskBytes: context.disk?.freeBytes,
    state: isBrokerContext(context) ? context.stateMemory.usage : undefined,
  };
}

function overloadOf({ isOverloaded, refusedCount, maxWaitMs, owners }: RecentLoad): NodeReport['overload'] {
  if (!isOverloaded) return undefined;
  const heaviest = owners
    .slice(0, MAX_OWNERS)
    .map(({ owner, share }) => ({ owner, percent: Math.round(100 * share) }));
  return { refusedCount, maxWaitMs: Math.round(maxWaitMs), owners: heaviest };
}

const waitMsFor = (nodeId: number, { running, waitMs }: ReportRequest): number =>
  running.includes(nodeId) ? waitMs : Math.min(waitMs, SUSPECTED_WAIT_MS);

async function probeAddresses(
  { self, clock, metadata: { image }, listenerInspector }: NodeContext,
  request: ReportRequest,
): Promise<NodeReport['probes']> {
  if (listenerInspector === undefined) return [];
  const { running, suspected } = request;
  const probes = image
    .brokers()
    .filter(({ id }) => proberIds(image, id, running).includes(self))
    .flatMap(({ id }) =>
      probedEndpoints(image, id)
        .filter(({ name }) => running.includes(id) || (name === 'PEER' && suspected.includes(id)))
        .map(async (endpoint) => ({
          nodeId: id,
          listener: endpoint.name,
          result: await withTimeout(
            clock,
            waitMsFor(id, request),
            () => listenerInspector.probe(id, endpoint),
            () => NO_RESPONSE,
          ),
        })),
    );
  return Promise.all(probes);
}
