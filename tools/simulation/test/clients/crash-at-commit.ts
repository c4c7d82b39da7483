// Ends a call between two of its writes.
import { connect, type Tidemark } from '@tidemark/client';
import { failureOf, type ClientFixture } from './client-fixture.ts';

/** Crashes the brokers and the caller of `act` at the first commit in a topic. The brokers start again. */
export async function crashAtCommit(
  fixture: ClientFixture,
  topic: string,
  act: (tidemark: Tidemark) => Promise<unknown>,
): Promise<void> {
  // Nothing else is written after this time.
  await fixture.pause(10_000);
  const operator = fixture.process('operator');
  const { brokers, clock, random, transport } = operator.options;
  let restarted: Promise<void> | undefined;
  fixture.onCommitted((committed) => {
    if (committed !== topic || restarted !== undefined) return;
    operator.kill();
    restarted = fixture.restartBrokers();
  });
  void failureOf(act(connect(brokers, { clock, random, transport })));
  await fixture.until(() => restarted !== undefined);
}
