// Makes one disk operation after another fail in the story of a single log. `crash-points.ts` covers crashes,
// where the disk stops. Here it returns errors that the log must handle.

import { SimClock } from '../ports/sim-clock.ts';
import { runWithFaults, type FaultRunOptions, type FaultRunReport } from './fault-runs.ts';
import { logViolations } from './log-checks.ts';
import { LogScenario } from './log-scenario.ts';
import { ScenarioLog, readLogView, type FlushPolicy } from './scenario-log.ts';
import { transactionViolations } from './transaction-checks.ts';

export function exploreFaultPoints(
  options: FaultRunOptions & { readonly flushPolicy: FlushPolicy },
): Promise<FaultRunReport> {
  const { flushPolicy } = options;
  return runWithFaults(options, (disk, clock, prng) => {
    const log = new ScenarioLog(disk, clock, flushPolicy);
    const scenario = new LogScenario(log, clock, prng);
    return {
      open: () => clock.settle(log.open()),
      step: () => scenario.step(),
      quiet: () => scenario.quiet(),
      listen: () => scenario.listen(),
      batchCount: () => scenario.model.batches.length,
      isOffline: () => log.offlineCause !== undefined,
      isInterrupted: () => scenario.isInterrupted,
      check: async (survivor) => {
        const expected = scenario.model.expectation();
        const later = new SimClock({ wallMs: clock.wallMs() });
        const recovered = await new ScenarioLog(survivor, later, flushPolicy).open();
        const view = await readLogView(recovered);
        const faults = logViolations(view, expected);
        return faults.length > 0 ? faults : transactionViolations(recovered, view, expected);
      },
    };
  });
}
