// A saved run that once failed: its seed, workloads and shrunk schedule. The tests replay all of them.

import type { CheckerName } from './checkers/violations.ts';
import type { FaultSchedule } from './faults/faults.ts';
import type { Workloads } from './loads/workloads.ts';

export interface Regression {
  /** The checker that reported it. */
  readonly checker: CheckerName;
  /** A description of the bug for readers. */
  readonly note: string;
  readonly seed: number;
  readonly schedule: FaultSchedule;
  readonly loads: Workloads;
}
