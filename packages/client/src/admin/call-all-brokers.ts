// Sends the same request to all brokers, a few at a time. An unresponsive broker only delays the result by
// its own deadline. It is reported with its error instead of being omitted.
import { hostAndPort } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import type { Connections } from '../connection/connections.ts';
import type { BrokerInfo } from '../metadata/cluster-info.ts';
import type { UnreachableBroker } from './admin-types.ts';

/** `callAllBrokers` with the current brokers. */
export type AllBrokersCall = (
  send: Parameters<typeof callAllBrokers>[2],
) => Promise<readonly UnreachableBroker[]>;

const CONCURRENCY = 8;

/**
 * Returns the brokers that failed to respond. `send` must set a deadline. A TidemarkError from `send` counts
 * as no response.
 */
export async function callAllBrokers(
  connections: Connections,
  brokers: readonly BrokerInfo[],
  send: (channel: ReturnType<Connections['channel']>, brokerId: number) => Promise<void>,
): Promise<readonly UnreachableBroker[]> {
  const unreachable: UnreachableBroker[] = [];
  const queryOne = async ({ id, host, port }: BrokerInfo): Promise<void> => {
    if (host === '' || port === 0) {
      const error = new TidemarkError('BROKER_NOT_AVAILABLE', `broker ${id} has no listener for clients`);
      unreachable.push({ brokerId: id, error });
      return;
    }
    try {
      await send(connections.channel(hostAndPort(host, port)), id);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      unreachable.push({ brokerId: id, error });
    }
  };
  const queue = [...brokers];
  const worker = async (): Promise<void> => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) await queryOne(next);
  };
  await Promise.all(Array.from({ length: Math.min(CONCURRENCY, queue.length) }, worker));
  return unreachable.sort((one, other) => one.brokerId - other.brokerId);
}
