// A cluster whose brokers are 30 ms away from each other and from their clients.
import { connect, type Tidemark } from '@tidemark/client';
import { ClientFixture } from './client-fixture.ts';

export const ROUND_TRIP_MS = 30;

export const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

export const atDistance = (scenario: (fixture: ClientFixture) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run(
    (fixture) => {
      fixture.setRoundTrips({ clientMs: ROUND_TRIP_MS, nodesMs: ROUND_TRIP_MS });
      return scenario(fixture);
    },
    { segmentBytes: 4 * 1024 * 1024, maxEvents: 1_000_000 },
  );

export function application(fixture: ClientFixture, name: string): Tidemark {
  const { brokers, clock, random, transport } = fixture.process(name).options;
  return connect(brokers, { clock, random, transport });
}

export const stub = ({ main, network }: ClientFixture) => main.options.transport!(network.addresses[0]!);

/**
 * The mean time of an operation that each caller repeats, in round trips. The first calls only set things up.
 */
export async function roundTrips(
  fixture: ClientFixture,
  operation: (caller: number) => Promise<unknown>,
  callers = 1,
): Promise<number> {
  const repeat = (count: number) =>
    Promise.all(
      range(callers).map(async (caller) => {
        for (let done = 0; done < count; done++) await operation(caller);
      }),
    );
  await repeat(2);
  const startMs = fixture.nowMs;
  await repeat(4);
  return (fixture.nowMs - startMs) / 4 / ROUND_TRIP_MS;
}
