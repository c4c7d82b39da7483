// Sends the same request to all brokers, a few at a time. An unresponsive broker only delays the result by its own deadline. It is
// reported with its error instead of being omitted.
import { hostAndPort } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import type { Connections } from '../connection/connections.ts';
import type { BrokerInfo } from '../metadata/cluster-info.ts';
import type { UnreachableBroker } from './admin-types.ts';

const CONCURRENCY = 8;

/** Returns the brokers that failed to answer. `ask` must set a deadline. A TidemarkError from `ask` counts as no answer. */
export async function askEveryBroker(
  connections: Connections,
  brokers: readonly BrokerInfo[],
  ask: (channel: ReturnType<Connections['channel']>, brokerId: number) => Promise<void>,
): Promise<readonly UnreachableBroker[]> {
  const unreachable: UnreachableBroker[] = [];
  const askOne = async ({ id, host, port }: BrokerInfo): Promise<void> => {
    if (host === '' || port === 0) {
      const error = new TidemarkError('BROKER_NOT_AVAILABLE', `broker ${id} has no listener for clients`);
      unreachable.push({ brokerId: id, error });
      return;
    }
    try {
      await ask(connections.channel(hostAndPort(host, port)), id);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      unreachable.push({ brokerId: id, error });
    }
  };
  const queue = [...brokers];
  const worker = async (): Promise<void> => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) await askOne(next);
  };
  await Promise.all(Array.from({ length: Math.min(CONCURRENCY, queue.length) }, worker));
  return unreachable.sort((one, other) => one.brokerId - other.brokerId);
}
