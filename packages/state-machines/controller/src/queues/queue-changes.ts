// Decides who wins if code, a manifest and an operator set the same option of a queue: the latest change
// does.
//
// Every process declares its options again, so a declaration is not a change by itself. It counts only if its
// value differs from the last declared one, and it is dated at the start of the process. A restart therefore
// keeps the change of an operator, and an old process that uses the queue late keeps that of a newer
// deployment.

import { optional, struct, text, type CodecValue } from '@tidemark/codec';
import {
  checkGroupOverrides,
  describeProblems,
  fixedGroupSettings,
  groupConfigs,
  plainConfigText,
  queueFieldOf,
  specOf,
} from '@tidemark/config';
import { failure, type Failure } from '@tidemark/core';
import { checkGroupFilter } from '../group-filter.ts';
import type { OptionHistory, QueueImage } from './queue-table.ts';

/** An undefined `value` removes the override. */
export const configChange = struct({ name: text, value: optional(text) });
export type ConfigChange = CodecValue<typeof configChange>;

/**
 * The queue after a change by an operator, a manifest or a call. The same object if that changes nothing.
 * INVALID_CONFIG for an invalid value.
 */
export function alteredQueue(
  queue: QueueImage,
  changes: readonly ConfigChange[],
  nowMs: number,
): QueueImage | Failure {
  const changed = withSettings(queue, changes);
  if ('error' in changed) return changed;
  return changes
    .filter(({ name }) => changed.settings.get(name) !== queue.settings.get(name))
    .reduce((each, { name }) => withHistory(each, queueFieldOf(name), { alteredAtMs: nowMs }), changed);
}

/** The options of a declaration whose values differ from the last declared ones, with their changes. */
export function newlyDeclared(queue: QueueImage, changes: readonly ConfigChange[]) {
  return [...new Set(changes.map(({ name }) => queueFieldOf(name)))].flatMap((option) => {
    const own = changes.filter(({ name }) => queueFieldOf(name) === option);
    const declared = own.map(({ name, value = '' }) => `${name}=${value}`).join(' ');
    return declared === historyOf(queue, option).declared ? [] : [{ option, declared, changes: own }];
  });
}

/** Like `alteredQueue`, for the options in the code of a process that has started `ageMs` ago. */
export function declaredQueue(
  queue: QueueImage,
  changes: readonly ConfigChange[],
  { nowMs, ageMs }: { readonly nowMs: number; readonly ageMs: number },
): QueueImage | Failure {
  const startedAtMs = Math.max(0, nowMs - ageMs);
  // A time in the future is from a wrong clock, and must not block all deployments until then.
  const isLater = (atMs: number): boolean => atMs > startedAtMs && atMs <= nowMs;
  const winning: ConfigChange[] = [];
  let result = queue;
  for (const { option, declared, changes: own } of newlyDeclared(queue, changes)) {
    const { declaredAtMs, alteredAtMs } = historyOf(queue, option);
    if (isLater(declaredAtMs)) continue;
    result = withHistory(result, option, { declared, declaredAtMs: startedAtMs });
    if (!isLater(alteredAtMs)) winning.push(...own);
  }
  return withSettings(result, winning);
}

function withSettings(queue: QueueImage, changes: readonly ConfigChange[]): QueueImage | Failure {
  const fixed = fixedGroupSettings(queue.name);
  const settings = new Map(queue.settings);
  const changed = new Set<string>();
  for (const { name, value } of changes) {
    const stored = value === undefined ? fixed.get(name) : plainConfigText(specOf(groupConfigs, name), value);
    if (stored === settings.get(name)) continue;
    if (fixed.has(name)) {
      const message = `${name} of the queue ${queue.name} is always ${fixed.get(name)}, because its guarantees depend on that. Use a share group with another name for other values.`;
      return failure('INVALID_CONFIG', message);
    }
    changed.add(name);
    if (stored === undefined) settings.delete(name);
    else settings.set(name, stored);
  }
  if (changed.size === 0) return queue;
  const problems = [...checkGroupOverrides(settings), ...checkGroupFilter(settings)].filter(({ name }) =>
    changed.has(name),
  );
  return problems.length > 0 ? failure('INVALID_CONFIG', describeProblems(problems)) : { ...queue, settings };
}

const historyOf = ({ history }: QueueImage, option: string): OptionHistory =>
  history.find((each) => each.option === option) ?? { option, declared: '', declaredAtMs: 0, alteredAtMs: 0 };

function withHistory(queue: QueueImage, option: string, change: Partial<OptionHistory>): QueueImage {
  const others = queue.history.filter((each) => each.option !== option);
  return { ...queue, history: [...others, { ...historyOf(queue, option), ...change }] };
}
