// Steps of a SimDisk. In a step, one operation takes effect at one moment. Tests observe steps to crash
// between any two of them, and inject faults into selected ones.

import { type DiskErrorCode } from '@tidemark/core';

export type DiskOperation =
  | 'open'
  | 'read'
  | 'write'
  | 'sync'
  | 'truncate'
  | 'size'
  | 'list'
  | 'stat'
  | 'makeDirectory'
  | 'rename'
  | 'remove'
  | 'syncDirectory'
  | 'lock';

/** Crash points: operations whose effect a crash can undo or separate from the next operation. */
export const crashPointOperations: ReadonlySet<DiskOperation> = new Set([
  'write',
  'sync',
  'truncate',
  'makeDirectory',
  'rename',
  'remove',
  'syncDirectory',
]);

export interface DiskStep {
  /** 1, 2, 3 ... in the order in which operations take effect. */
  readonly number: number;
  readonly operation: DiskOperation;
  readonly path: string;
  /** The size of a read or write, the new size for a truncate, otherwise 0. */
  readonly bytes: number;
}

/**
 * Called immediately before and after a step takes effect. It may fork or crash the disk, but must not start
 * an operation on it.
 */
export type StepObserver = (step: DiskStep, phase: 'before' | 'after') => void;

export interface InjectedFault {
  /** Default: every crash point. */
  readonly operation?: DiskOperation;
  readonly path?: (path: string) => boolean;
  readonly error: DiskErrorCode;
  /** Number of matching steps that succeed first. Default: 0. */
  readonly skip?: number;
  /** Number of steps that fail. Default: 1. */
  readonly times?: number;
  /** Called before the operation fails. Must not start an operation on the disk. */
  readonly onStrike?: () => void;
}

/** The injected faults of a disk. */
export class FaultPlan {
  #faults: { readonly fault: InjectedFault; seen: number }[] = [];

  add(fault: InjectedFault): void {
    this.#faults.push({ fault, seen: 0 });
  }

  get isEmpty(): boolean {
    return this.#faults.length === 0;
  }

  clear(): void {
    this.#faults = [];
  }

  /** Counts the step for every matching fault. Returns the first fault that applies to it. */
  strike(step: DiskStep): InjectedFault | undefined {
    let struck: InjectedFault | undefined;
    for (const entry of this.#faults) {
      const { fault } = entry;
      const matches =
        fault.operation === undefined
          ? crashPointOperations.has(step.operation)
          : fault.operation === step.operation;
      if (!matches || fault.path?.(step.path) === false) continue;
      const strikes = ++entry.seen - (fault.skip ?? 0);
      if (strikes >= 1 && strikes <= (fault.times ?? 1)) struck ??= fault;
    }
    struck?.onStrike?.();
    return struck;
  }
}
