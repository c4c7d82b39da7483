export { drawPlot } from './gnuplot.ts';
export { option, parseOptions, type OptionSpec, type OptionValues, type ValueOption } from './options.ts';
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
  type Scenario,
  type Verdict,
} from './scenario.ts';
