// Exports the reusable parts of the benchmarks. `main.ts` is the command.
export * from './cell.ts';
export * from './client/options.ts';
export { KAFKA_VERSION, requireKafka } from './kafka-jars.ts';
export { spawnKafka } from './kafka-process.ts';
export * from './report.ts';
export { median, renderRounds } from './rounds.ts';
export { plotScript, renderSeries, type Series } from './scaling/figures.ts';
export { Countdown } from './side-by-side/countdown.ts';
export { renderResults } from './side-by-side/results.ts';
export { takeTurns, takeTurnsByLoad, type Contender } from './side-by-side/turns.ts';
export { resolveStreamOptions, STREAM_OPTIONS } from './streams/options.ts';
export { streamsPlotScript } from './streams/plot.ts';
export type { Figures, Results } from './streams/results.ts';
export { systemPlans } from './streams/systems.ts';
export { renderStreams } from './streams/table.ts';
export { takeTurn, type LoadTarget } from './streams/turn.ts';
export { isWarm } from './streams/warm-up.ts';
export { parseLoad, renderTransactions } from './transactions/figures.ts';
