// The rule for jumps of the cluster time: time that was skipped counts towards no deletion for an hour. Time
// that passes on the monotonic clock keeps counting, so a clock that steps again and again stops nothing.

import {
  clocksAgree,
  knowsTime,
  MAX_CLOCK_OFFSET_MS,
  type ClockReading,
  type ClockReport,
} from './clock-comparison.ts';

/** How long skipped time counts towards no deletion, in ms. */
export const JUMP_DOUBT_MS = 3_600_000;

/**
 * Time in which all nodes were stopped looks like a jump. Up to this many ms are taken to have passed, so
 * that an ordinary restart changes nothing. A longer stop is treated as a jump.
 */
const MAX_TRUSTED_STOP_MS = 3_600_000;

/** Limits the size of the messages between nodes. Further jumps are combined with the latest one. */
const MAX_JUMPS = 32;

/** A jump ahead of the cluster time. Later jumps in either direction move `skippedMs` and `untilMs`. */
export interface ClockJump {
  /** The cluster time just after the jump. It identifies the jump. */
  readonly toMs: number;
  /** How far the cluster time is ahead of the time that a clock without this and later jumps would show. */
  readonly skippedMs: number;
  /** The cluster time at which the skipped time begins to count. */
  readonly untilMs: number;
  /** An operator has accepted the time. The jump stays listed, so that no other node brings it back. */
  readonly isAccepted: boolean;
}

/** The jumps of the hour before the cluster time `wallMs`. */
export interface JumpHistory {
  readonly wallMs: number;
  readonly jumps: readonly ClockJump[];
}

export interface JumpWitness extends Pick<ClockReading, 'time'> {
  /**
   * Until the node knows the cluster time, this is what it has stored before its start. Undefined for a new
   * node, and for a node of 0.1.0.
   */
  readonly history: JumpHistory | undefined;
}

/**
 * Returns the jumps of the last hour when the cluster time takes the origin `originMs`. `witnesses` begins
 * with the observer, and `nowMs` is its monotonic time.
 */
export function followJumps(
  witnesses: readonly JumpWitness[],
  originMs: number,
  nowMs: number,
): readonly ClockJump[] {
  const wallMs = Math.floor(originMs + nowMs);
  const fresh: ClockJump = { toMs: wallMs, skippedMs: 0, untilMs: wallMs + JUMP_DOUBT_MS, isAccepted: false };
  const running = witnesses.filter(knowsTime);
  const stepOf = ({ time }: JumpWitness): number => Math.round(originMs - time!.originMs);
  const jumps = running.flatMap((each) => shifted(each.history?.jumps ?? [], stepOf(each)));

  // What a node has stored may be outdated, so it counts only if no running node can tell.
  const stored = running.some(({ history }) => history !== undefined) ? [] : witnesses;
  const histories = stored.flatMap(({ history }) => history ?? []);
  const recent = histories.filter((each) => isTrustedStop(wallMs - each.wallMs));
  jumps.push(...recent.flatMap((each) => each.jumps));

  if (running.length > 0) {
    // Most nodes must see the step, because one whose host was suspended sees a step where there is none.
    // So must the observer, because the others follow a second later and would report the step again.
    const steps = running.map(stepOf).sort((one, other) => other - one);
    const ownMs = running[0] === witnesses[0] ? stepOf(running[0]!) : Infinity;
    jumps.push({ ...fresh, skippedMs: Math.min(ownMs, steps[(steps.length - 1) >> 1]!) });
  } else if (recent.length === 0) {
    for (const history of histories) {
      const gapMs = wallMs - history.wallMs;
      const all = [...shifted(history.jumps, gapMs), { ...fresh, skippedMs: gapMs }];
      // If the clocks were corrected meanwhile, only the length of the stop is left of a jump.
      jumps.push(...all.filter(({ skippedMs }) => skippedMs > MAX_TRUSTED_STOP_MS));
    }
  }
  return merged(
    jumps.filter(({ skippedMs, untilMs }) => skippedMs > MAX_CLOCK_OFFSET_MS && untilMs > wallMs),
  );
}

const isTrustedStop = (gapMs: number): boolean =>
  gapMs >= -MAX_CLOCK_OFFSET_MS && gapMs <= MAX_TRUSTED_STOP_MS;

function shifted(jumps: readonly ClockJump[], stepMs: number): readonly ClockJump[] {
  if (clocksAgree(stepMs, 0)) return jumps;
  return jumps.map((each) => ({
    ...each,
    skippedMs: each.skippedMs + stepMs,
    untilMs: each.untilMs + stepMs,
  }));
}

/** The first report of a jump counts, and so does an acceptance that any node knows of. */
function merged(reported: readonly ClockJump[]): readonly ClockJump[] {
  const byTime = new Map<number, ClockJump>();
  for (const jump of reported) {
    const first = byTime.get(jump.toMs) ?? jump;
    byTime.set(jump.toMs, { ...first, isAccepted: first.isAccepted || jump.isAccepted });
  }
  const jumps = [...byTime.values()].sort((one, other) => one.untilMs - other.untilMs);
  return jumps.length <= MAX_JUMPS
    ? jumps
    : [...jumps.slice(0, MAX_JUMPS - 1), jumps.slice(MAX_JUMPS - 1).reduce(combined)];
}

const combined = (one: ClockJump, other: ClockJump): ClockJump => ({
  toMs: Math.max(one.toMs, other.toMs),
  skippedMs: Math.max(one.skippedMs, other.skippedMs),
  untilMs: Math.max(one.untilMs, other.untilMs),
  isAccepted: one.isAccepted && other.isAccepted,
});

const isInDoubt = ({ isAccepted, untilMs }: ClockJump, wallMs: number): boolean =>
  !isAccepted && untilMs > wallMs;

/**
 * The part of the time from `sinceMs` to the cluster time `wallMs` that counts towards no deletion, in ms.
 */
export function skippedTime(jumps: readonly ClockJump[], wallMs: number, sinceMs: number): number {
  let skippedMs = 0;
  for (const jump of jumps)
    if (sinceMs <= jump.toMs && isInDoubt(jump, wallMs)) skippedMs = Math.max(skippedMs, jump.skippedMs);
  return skippedMs;
}

/** Sums up the jumps that are in doubt at the cluster time `wallMs`. Undefined if there are none. */
export function jumpInDoubt(jumps: readonly ClockJump[], wallMs: number): ClockReport['jump'] {
  const inDoubt = jumps.filter((jump) => isInDoubt(jump, wallMs));
  if (inDoubt.length === 0) return undefined;
  const { skippedMs, untilMs } = inDoubt.reduce(combined);
  return { byMs: skippedMs, leftMs: untilMs - wallMs };
}
