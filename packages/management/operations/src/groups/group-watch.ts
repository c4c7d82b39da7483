// Keeps the recent changes of a group that is observed repeatedly. The caller passes the time.
import type { TidemarkError } from '@tidemark/core';
import { groupChanges, groupRates, type GroupChange, type GroupRates } from './group-changes.ts';
import type { GroupStatus } from './group-status.ts';

export interface GroupObservation {
  readonly atMs: number;
  readonly group: GroupStatus;
  /** Undefined for the first update. */
  readonly rates: GroupRates | undefined;
  readonly changes: readonly GroupChange[];
}

/** Maximum number of changes that are kept. */
const REMEMBERED = 12;

/** Compares each observation of a group with the previous one. */
export class GroupWatch {
  #last: { readonly atMs: number; readonly group: GroupStatus } | undefined;
  #isSilent = false;
  #remembered: { readonly atMs: number; readonly text: string }[] = [];

  get isBegun(): boolean {
    return this.#last !== undefined;
  }

  /** The latest changes, oldest first. */
  get remembered(): readonly { readonly atMs: number; readonly text: string }[] {
    return this.#remembered;
  }

  seen(group: GroupStatus, atMs: number): GroupObservation {
    const last = this.#last;
    const changes: GroupChange[] = last === undefined ? [] : [...groupChanges(last.group, group)];
    if (this.#isSilent) changes.unshift({ type: 'responds-again', text: 'the coordinator responds again' });
    this.#isSilent = false;
    const rates = last === undefined ? undefined : groupRates(last.group, group, atMs - last.atMs);
    this.#last = { atMs, group };
    this.#remember(changes, atMs);
    return { atMs, group, rates, changes };
  }

  /**
   * Returns the last known state with a note that the coordinator does not respond. Undefined if nothing is
   * known yet.
   */
  unanswered({ message }: TidemarkError, atMs: number): GroupObservation | undefined {
    if (this.#last === undefined) return undefined;
    const changes: GroupChange[] = this.#isSilent
      ? []
      : [{ type: 'no-response', text: `no response: ${message}` }];
    this.#isSilent = true;
    this.#remember(changes, atMs);
    return { atMs, group: this.#last.group, rates: undefined, changes };
  }

  #remember(changes: readonly GroupChange[], atMs: number): void {
    this.#remembered.push(...changes.map(({ text }) => ({ atMs, text })));
    this.#remembered = this.#remembered.slice(-REMEMBERED);
  }
}
