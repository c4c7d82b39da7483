// The state, load and disk of each broker. Unlike `brokerOverview`, it transfers nothing per partition, so it
// can be repeated often.
import type { Admin, BrokerActivity, LogDirInfo, NodeInfo } from '@tidemark/client/admin';
import { hostAndPort } from '@tidemark/config';
import type { TidemarkError } from '@tidemark/core';
import { runningState } from './brokers.ts';

export type BrokerState = 'up' | 'unfit' | 'drained' | 'stopping' | 'fenced';

export interface BrokerStatus {
  readonly id: number;
  readonly state: BrokerState;
  readonly address: string | undefined;
  readonly rack: string;
  /** The broker's activity, with only its latest sample. */
  readonly activity: BrokerActivity | undefined;
  readonly disk: LogDirInfo | undefined;
  /** Set if the broker has not responded at all. */
  readonly error: TidemarkError | undefined;
}

export function brokerState(node: NodeInfo): BrokerState {
  if (node.fenced) return 'fenced';
  return node.inControlledShutdown ? 'stopping' : runningState({ nodes: [node] }, node.id);
}

/** `host:port` for clients, or else of any listener. */
export function nodeAddress({ endpoints }: NodeInfo): string | undefined {
  const shown = endpoints.find(({ name }) => name.startsWith('CLIENT')) ?? endpoints[0];
  return shown && hostAndPort(shown.host, shown.port);
}

/** Works without a quorum. `timeoutMs` applies to each broker. */
export async function brokerStatuses(admin: Admin, timeoutMs: number): Promise<readonly BrokerStatus[]> {
  const [{ nodes }, { brokers }, { logDirs, unreachable }] = await Promise.all([
    admin.cluster.describe({ allowStale: true }),
    admin.cluster.describeActivity({ limit: 1, includeSize: true, timeoutMs }),
    admin.cluster.describeLogDirs({ timeoutMs }),
  ]);
  return nodes
    .filter(({ roles }) => roles.includes('broker'))
    .map((node) => {
      const isOwn = ({ brokerId }: { readonly brokerId: number }): boolean => brokerId === node.id;
      const activity = brokers.find(isOwn);
      return {
        id: node.id,
        state: brokerState(node),
        address: nodeAddress(node),
        rack: node.rack,
        activity,
        disk: logDirs.find(isOwn),
        error: activity === undefined ? unreachable.find(isOwn)?.error : undefined,
      };
    });
}
