// Collects traffic, activity and log directories from all brokers and merges the responses.
import { adminService, errorFromDetail } from '@tidemark/grpc';
import type { TrafficEntryOutput } from '@tidemark/messages';
import type { Connections } from '../connection/connections.ts';
import type { BrokerInfo } from '../metadata/cluster-info.ts';
import { callAllBrokers } from './call-all-brokers.ts';
import type {
  ActivityDescription,
  ActivityOptions,
  BrokerActivity,
  LogDirInfo,
  LogDirsDescription,
  TrafficByGrouping,
  TrafficDescription,
  TrafficOptions,
  TrafficOrder,
  TrafficRates,
} from './usage-types.ts';

const GROUPINGS = {
  topics: 'TRAFFIC_GROUPING_TOPIC',
  partitions: 'TRAFFIC_GROUPING_PARTITION',
  clients: 'TRAFFIC_GROUPING_CLIENT',
  users: 'TRAFFIC_GROUPING_CLIENT',
  clientIds: 'TRAFFIC_GROUPING_CLIENT',
} as const satisfies Record<keyof TrafficByGrouping, string>;

const ORDERS = {
  bytes: 'TRAFFIC_ORDER_BYTES',
  'bytes-in': 'TRAFFIC_ORDER_BYTES_IN',
  'bytes-out': 'TRAFFIC_ORDER_BYTES_OUT',
  'records-in': 'TRAFFIC_ORDER_RECORDS_IN',
  'records-out': 'TRAFFIC_ORDER_RECORDS_OUT',
} as const satisfies Record<TrafficOrder, string>;

const MEASURES: Readonly<Record<TrafficOrder, (rates: TrafficRates) => number>> = {
  bytes: (rates) => rates.bytesInPerSecond + rates.bytesOutPerSecond,
  'bytes-in': (rates) => rates.bytesInPerSecond,
  'bytes-out': (rates) => rates.bytesOutPerSecond,
  'records-in': (rates) => rates.recordsInPerSecond,
  'records-out': (rates) => rates.recordsOutPerSecond,
};

const NAMES: {
  readonly [Grouping in keyof TrafficByGrouping]: (
    entry: TrafficEntryOutput,
  ) => Omit<TrafficByGrouping[Grouping], keyof TrafficRates>;
} = {
  topics: ({ topic }) => ({ topic }),
  partitions: ({ topic, partition }) => ({ topic, partition }),
  clients: ({ principal, clientId }) => ({ principal, clientId }),
  users: ({ principal }) => ({ principal }),
  clientIds: ({ clientId }) => ({ clientId }),
};

export async function describeTrafficOf<Grouping extends keyof TrafficByGrouping>(
  connections: Connections,
  brokers: readonly BrokerInfo[],
  grouping: Grouping,
  { order = 'bytes', limit = 0, timeoutMs }: TrafficOptions & { readonly timeoutMs: number },
): Promise<TrafficDescription<TrafficByGrouping[Grouping]>> {
  const merged = new Map<string, TrafficByGrouping[Grouping]>();
  const request = { grouping: GROUPINGS[grouping], order: ORDERS[order], limit };
  const unreachable = await callAllBrokers(connections, brokers, async (channel) => {
    const { entries } = await channel.unary(adminService.DescribeTraffic, request, { timeoutMs });
    for (const entry of entries) {
      const names = NAMES[grouping](entry);
      const key = Object.values(names).join('\0');
      merged.set(key, { ...names, ...sum(merged.get(key), entry) } as TrafficByGrouping[Grouping]);
    }
  });
  const measure = MEASURES[order];
  const entries = [...merged.values()].sort((one, other) => measure(other) - measure(one));
  return { entries, unreachable };
}

function sum(known: TrafficRates | undefined, more: TrafficRates): TrafficRates {
  return {
    bytesInPerSecond: (known?.bytesInPerSecond ?? 0) + more.bytesInPerSecond,
    bytesOutPerSecond: (known?.bytesOutPerSecond ?? 0) + more.bytesOutPerSecond,
    recordsInPerSecond: (known?.recordsInPerSecond ?? 0) + more.recordsInPerSecond,
    recordsOutPerSecond: (known?.recordsOutPerSecond ?? 0) + more.recordsOutPerSecond,
  };
}

export async function describeLogDirsOf(
  connections: Connections,
  brokers: readonly BrokerInfo[],
  timeoutMs: number,
): Promise<LogDirsDescription> {
  const found: LogDirInfo[] = [];
  const unreachable = await callAllBrokers(connections, brokers, async (channel, brokerId) => {
    const { logDirs } = await channel.unary(adminService.DescribeLogDirs, {}, { timeoutMs });
    for (const { error, ...dir } of logDirs) found.push({ brokerId, ...dir, error: errorFromDetail(error) });
  });
  return { logDirs: found.sort((one, other) => one.brokerId - other.brokerId), unreachable };
}

export async function describeActivityOf(
  connections: Connections,
  brokers: readonly BrokerInfo[],
  { timeoutMs, ...request }: Required<ActivityOptions>,
): Promise<ActivityDescription> {
  const found: BrokerActivity[] = [];
  const unreachable = await callAllBrokers(connections, brokers, async (channel, brokerId) => {
    const response = await channel.unary(adminService.DescribeActivity, request, { timeoutMs });
    found.push({ brokerId, ...response });
  });
  return { brokers: found.sort((one, other) => one.brokerId - other.brokerId), unreachable };
}
