// Runs a test with a client of `connect()` on a simulated cluster.
import { connect, type ConnectOptions, type Tidemark } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

export interface ConnectScenario {
  readonly fixture: ClientFixture;
  /** Its process has the name `application`. */
  readonly tidemark: Tidemark;
  /** What `onError` has received. */
  readonly errors: unknown[];
}

export function connectScenario(
  title: string,
  body: (scenario: ConnectScenario) => Promise<void>,
  options: ConnectOptions = {},
): void {
  it(title, () =>
    ClientFixture.run(
      async (fixture) => {
        const { brokers, clock, random, transport } = fixture.process('application').options;
        const errors: unknown[] = [];
        const onError = (error: unknown): void => void errors.push(error);
        const tidemark = connect(brokers, { clock, random, transport, onError, ...options });
        await body({ fixture, tidemark, errors });
        await tidemark.close({ timeout: 0 });
      },
      { maxEvents: 1_000_000 },
    ),
  );
}

export async function collected<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}
