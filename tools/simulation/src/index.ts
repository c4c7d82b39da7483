export * from './conformance/case.ts';
export * from './conformance/clock.ts';
export * from './conformance/disk.ts';
export {
  keyValueConformance,
  keyValueCrashConformance,
  type CrashableKeyValueStore,
  type KeyValueStoreUnderTest,
} from './conformance/key-value.ts';
export * from './conformance/network.ts';
export * from './conformance/object-store.ts';
export * from './conformance/prng.ts';
export { crashModes, type CrashMode } from './ports/state-after-crash.ts';
export * from './ports/disk-step.ts';
export * from './ports/lying-disk.ts';
export * from './ports/node-sim-clock.ts';
export * from './ports/sim-clock.ts';
export * from './ports/sim-batch-worker.ts';
export * from './ports/sim-codecs.ts';
export * from './ports/disk-hang.ts';
export * from './ports/sim-disk.ts';
export * from './ports/sim-key-value.ts';
export * from './ports/sim-network.ts';
export * from './ports/sim-bucket.ts';
export * from './ports/sim-object-store.ts';
export * from './ports/sim-prng.ts';
export * from './ports/trace.ts';
export {
  exploreCrashPoints,
  type CrashPointOptions,
  type CrashPointReport,
} from './log-crash/crash-points.ts';
export { exploreJournalCrashes, exploreJournalFaults } from './log-crash/journal-points.ts';
export { journalSituations } from './log-crash/journal-situations.ts';
export { exploreFaultPoints } from './log-crash/fault-points.ts';
export * from './cluster/checkers/client-history.ts';
export * from './cluster/checkers/cluster-checks.ts';
export * from './cluster/faults/faults.ts';
export * from './cluster/nodes/small-reserve.ts';
export * from './cluster/checkers/image-checks.ts';
export * from './cluster/loads/workloads.ts';
export * from './cluster/loads/profiles.ts';
export * from './cluster/run-seed.ts';
export * from './cluster/nodes/simulated-node.ts';
export * from './cluster/checkers/violations.ts';
export * from './cluster/nodes/production-node.ts';
export * from './cluster/regression.ts';
export * from './cluster/shrink.ts';
export * from './mutants/mutant.ts';
export * from './mutants/mutants.ts';
export {
  exploreCompactionFaults,
  exploreCompactionPoints,
  type CompactionPointOptions,
} from './log-crash/compaction-points.ts';
export { anomalyNames, type AnomalyName, type HistoryReport } from './history/anomaly.ts';
export { HistoryChecker } from './history/history-checker.ts';
export {
  historyLine,
  parseHistoryLine,
  applyHistoryEvent,
  type HistoryEvent,
} from './history/history-event.ts';
export { fileDamages } from './ports/file-damage.ts';
