// Consumers that count attempts, for the tests of crashes and of time limits.
import { decodeUtf8, TidemarkError } from '@tidemark/core';
import { recordService } from '@tidemark/grpc';
import type { AttemptReport, ConsumeJoin } from '@tidemark/messages';
import type { ResumingConsumer } from '@tidemark/simulation/fixtures';
import type { ReadingScenario } from './reading-scenario.ts';

type Event = Omit<AttemptReport, 'attempt' | 'deliveryId'>;

/** Each consumer with these options is a restart of the same process. */
export const POD: ConsumeJoin = { countAttempts: true, member: 'pod-0' };
export const BEGUN: Event = { begun: {} };

/** Lists the held records with their used attempts, and with `?` if they are suspects: `a1? b0`. */
export const marks = ({ held }: ResumingConsumer): string =>
  held.map((each) => `${decodeUtf8(each.value!)}${each.usedAttempts}${each.suspect ? '?' : ''}`).join(' ');

/** Reports an attempt of the first held record, and resolves when it is stored. */
export async function report(
  s: ReadingScenario,
  consumer: ResumingConsumer,
  attempt: number,
  event: Event,
  { deliveryId } = consumer.held[0]!,
): Promise<void> {
  const count = consumer.told('attemptStored').length;
  consumer.report({ deliveryId, attempt, ...event });
  await s.until(() => consumer.told('attemptStored').length > count);
}

export async function finish(s: ReadingScenario, consumer: ResumingConsumer, count: number): Promise<void> {
  consumer.acknowledge(consumer.held.slice(0, count));
  await s.until(() => consumer.processed.length === 0);
}

export async function leave(s: ReadingScenario, consumer: ResumingConsumer): Promise<void> {
  consumer.leave();
  await s.until(() => consumer.end === 'OK');
}

/** Crashes a consumer, and resolves with its successor when that has `count` records. */
export function restart(
  s: ReadingScenario,
  consumer: ResumingConsumer,
  count: number,
): Promise<ResumingConsumer> {
  consumer.cancel();
  return s.holding(count, POD);
}

/** Acknowledges a record in a transaction on another broker. Returns `committed`, or the error's name. */
export function transact(
  s: ReadingScenario,
  consumer: ResumingConsumer,
  { deliveryId } = consumer.held[0]!,
): Promise<string> {
  const request = { consumed: { resumeToken: consumer.token, deliveryIds: [deliveryId] } };
  return consumer.process.options.transport!(s.brokers[1])
    .unary(recordService.CommitTransaction, request, { timeoutMs: 60_000 })
    .then(
      () => 'committed',
      (error: unknown) => TidemarkError.wrap(error).error,
    );
}
