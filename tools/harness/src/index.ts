export { drawPlot } from './gnuplot.ts';
export { option, parseOptions, type OptionValues } from './options.ts';
export { findPostgres, Postgres } from './postgres.ts';
export { preloadEnvironment } from './preload.ts';
export { descendantsOf, familyOf, familyUsage, signalOwn } from './process-family.ts';
export { processUsage } from './process-usage.ts';
export { runProgram } from './program.ts';
export { S3Server } from './s3-server.ts';
export {
  defineScenario,
  messageOf,
  print,
  progress,
  isInstalled,
  requirePrograms,
  Skipped,
  UsageError,
  type RunContext,
  type Verdict,
} from './scenario.ts';
export { CLOUD_DISK, createSlowDisk, type SlowDisk, type SlowDiskOptions } from './slow-disk.ts';
/** @public The declarations that the compiler writes for other packages refer to these types. */
export type { OptionSpec, ValueOption } from './options.ts';
/** @public The declarations that the compiler writes for other packages refer to this type. */
export type { Scenario } from './scenario.ts';
