// Events for the history checker as lines of JSON. A run records them, so that they can be checked again
// later.
import type { HistoryChecker } from './history-checker.ts';

const names = [
  'invoke',
  'ok',
  'fail',
  'info',
  'poll',
  'finalRead',
  'replica',
  'faultBegan',
  'faultHealed',
  'noProgressDuringFault',
  'noProgressAfterHeal',
  'noFullIsr',
] as const satisfies readonly (keyof HistoryChecker)[];

type EventName = (typeof names)[number];

/** The name of a HistoryChecker method and its arguments. */
export type HistoryEvent = { [N in EventName]: readonly [N, ...Parameters<HistoryChecker[N]>] }[EventName];

/** `atMs`: milliseconds since the start of the run. */
export function historyLine(atMs: number, event: HistoryEvent): string {
  return JSON.stringify([Math.round(atMs), ...event]);
}

export function parseHistoryLine(line: string): HistoryEvent {
  const parsed: unknown = JSON.parse(line);
  if (!Array.isArray(parsed) || !names.includes(parsed[1] as EventName)) {
    throw new Error(`not a valid line of a history: ${line.slice(0, 200)}`);
  }
  return parsed.slice(1) as unknown as HistoryEvent;
}

export function applyHistoryEvent(checker: HistoryChecker, event: HistoryEvent): void {
  const [name, ...given] = event;
  (checker[name] as (...given: readonly unknown[]) => void)(...given);
}
