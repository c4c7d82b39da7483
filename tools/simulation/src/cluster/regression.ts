// A saved run that once failed: its seed and its shrunk scenario. The tests replay all of them.

import type { BackupScenario } from '../backups/backup-options.ts';
import type { MixedScenario } from '../mixed/mixed-options.ts';
import type { RestoreScenario } from '../restores/restore-options.ts';
import type { CheckerName } from './checkers/violations.ts';
import type { FaultSchedule } from './faults/faults.ts';
import type { Workloads } from './loads/workloads.ts';

/** With its seed, this determines a run. */
export type Scenario =
  | { readonly schedule: FaultSchedule; readonly loads: Workloads }
  | MixedScenario
  | RestoreScenario
  | BackupScenario;

export type Regression = Scenario & {
  /** The checker that reported it. */
  readonly checker: CheckerName;
  /** A description of the bug for readers. */
  readonly note: string;
  readonly seed: number;
};
