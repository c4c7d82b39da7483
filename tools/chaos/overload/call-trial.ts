// Overloads node 1 with one kind of calls. Meanwhile other clients hold streams on it, and make a few calls.
import { fileURLToPath } from 'node:url';
import {
  atRate,
  count,
  findCapacity,
  findSustainedRate,
  inLoop,
  offeredRate,
  successRate,
  type AuditedGenerator,
  type Generator,
  type HeldStreams,
  type Phase,
  type Tally,
} from '@tidemark/bench';
import { print } from '@tidemark/harness';
import { eventually } from '../../../test/eventually.ts';
import { CALL_LOADS, type CallLoadName } from './loads.ts';
import { PATIENCE_MS, perNode, printCounts, type NodeFigures, type Trial } from './trial.ts';
import {
  LIGHT_DEADLINE_MS,
  missedInAudit,
  missedUnderOverload,
  shortfall,
  type OverloadOutcome,
} from './verdict.ts';

const NODE_GENERATOR = fileURLToPath(new URL('node-generator.ts', import.meta.url));
const [HEAVY_TOPIC, LIGHT_TOPIC] = ['heavy', 'light'];
const PARTITIONS = 6;
const LOGIN = { user: 'heavy', password: 'only-for-this-test' };
/** The records and jobs of the light clients also keep the held streams at work. */
const LIGHT_CALLS = ['produce', 'jobs', 'kafka-produce'];
const LIGHT_RATE = 10;
const HELD_STREAMS = 24;
const MIB = 2 ** 20;

export const HEADERS = [
  'LOAD',
  'PEAK',
  'CAPACITY',
  'FACTOR',
  'OFFERED/S',
  'OK/S',
  'OF-CAPACITY',
  'OK/CPU-S',
  'GENERATOR-CPU',
  'LIGHT-OK',
  'TURN-MS',
  'RSS-MIB',
];

export interface CallOptions {
  readonly factors: readonly number[];
  readonly seconds: number;
  readonly warm: number;
  readonly connections: number;
}

/** Collects the results of all loads. */
export interface Report {
  /** In the order of `HEADERS`. */
  readonly rows: (readonly string[])[];
  readonly missed: string[];
  readonly notes: string[];
}

type Measurement = NodeFigures & Pick<OverloadOutcome, 'tally' | 'lightClients' | 'endedStreams'>;

export async function runCalls(
  trial: Trial,
  load: CallLoadName,
  options: CallOptions,
  report: Report,
): Promise<void> {
  await trial.createTopics([HEAVY_TOPIC], CALL_LOADS[load].partitions ?? PARTITIONS);
  await trial.createTopics([LIGHT_TOPIC], PARTITIONS);
  const streams: HeldStreams = trial.startGo([`-hold=${HELD_STREAMS}`, `-topic=${LIGHT_TOPIC}`], true);
  const { hasTargets, isHttp = false } = CALL_LOADS[load];
  const lightCalls = isHttp ? [...LIGHT_CALLS, 'post-keys'] : LIGHT_CALLS;
  const light = lightCalls.map((calls): Generator =>
    trial.startGo([`-calls=${calls}`, `-topic=${LIGHT_TOPIC}`, '-connections=1'], true),
  );
  const heavy = await startHeavyClient(trial, load, options.connections);
  const allOpen = async () => (await streams.request({})).open === HELD_STREAMS || undefined;

  const measure = async (label: string, phase: Phase): Promise<Measurement> => {
    await eventually('the streams of the other clients', allOpen, PATIENCE_MS);
    const lightPhase = { rate: LIGHT_RATE, seconds: phase.seconds, deadlineMs: LIGHT_DEADLINE_MS };
    const [[tally, ...others], figures] = await trial.observe(() =>
      Promise.all([heavy.request(phase), ...light.map((client) => client.request(lightPhase))]),
    );
    const lightClients = Object.fromEntries(lightCalls.map((calls, at) => [calls, others[at]!]));
    const measurement = { ...figures, tally, lightClients, endedStreams: (await streams.request({})).ended };
    printMeasurement(`${load}, ${label}`, measurement);
    return measurement;
  };

  const step = async (phase: Phase): Promise<Tally> => (await measure('search', phase)).tally;

  const warmUp = await measure('warm-up', inLoop(options.warm));
  // No call with a wrong password succeeds, so the rate of the responses stands in for the capacity.
  const { rate: peak, isGeneratorLimit } =
    load === 'wrong-logins'
      ? { rate: offeredRate(warmUp.tally), isGeneratorLimit: false }
      : await findCapacity(warmUp.tally, step);
  const capacity = hasTargets ? await findSustainedRate(peak, options.seconds, step) : peak;
  if (isGeneratorLimit) report.notes.push(`${load}: the generator has limited the capacity, not the nodes`);
  for (const factor of options.factors) {
    const before = await trial.leadership();
    const measurement = await measure(`${factor} times`, atRate(factor * capacity, options.seconds));
    const after = await trial.leadership();
    const outcome = { ...measurement, ...CALL_LOADS[load], capacity, factor, before, after };
    const [prefix, note] = [`${load} at ${factor} times`, shortfall(outcome)];
    report.rows.push([load, count(peak), count(capacity), String(factor), ...cells(measurement, capacity)]);
    report.missed.push(...missedUnderOverload(outcome).map((text) => `${prefix}: ${text}`));
    if (note !== undefined) report.notes.push(`${prefix}: ${note}`);
  }
  if (!isHttp) return;
  const audit = await (heavy as unknown as AuditedGenerator).request({ audit: true });
  printCounts(`${load}, writes`, { ...audit });
  report.missed.push(...missedInAudit(audit).map((text) => `${load}: ${text}`));
}

async function startHeavyClient(trial: Trial, load: CallLoadName, connections: number): Promise<Generator> {
  const { generator, isSecure = false } = CALL_LOADS[load];
  const { grpc, secure } = trial.deployment.forClients;
  if (generator === 'node')
    return trial.start([process.execPath, '--import=tsx', NODE_GENERATOR, load, grpc[0]!, HEAVY_TOPIC]);
  // Readers need records, which only the light clients write in that load.
  const topic = load === 'readers' ? LIGHT_TOPIC : HEAVY_TOPIC;
  const flags = [`-calls=${load}`, `-topic=${topic}`, `-connections=${connections}`];
  if (isSecure) {
    await trial.admin.security.upsertCredential(LOGIN);
    flags.push(`-grpc=${secure[0]}`, `-login=${LOGIN.user}:${LOGIN.password}`);
  }
  return trial.startGo(flags, false);
}

function printMeasurement(title: string, measurement: Measurement): void {
  const { tally, lightClients, endedStreams, logged } = measurement;
  print(`${title}: ${count(successRate(tally))} of ${count(offeredRate(tally))} calls per second succeeded`);
  print(`  in each second: ${tally.perSecond.join(' ')}`);
  printCounts('failed', tally.failures);
  for (const [name, { failures }] of Object.entries(lightClients)) printCounts(`light ${name}`, failures);
  printCounts('ended', endedStreams);
  printCounts('logged', logged);
}

const percent = (share: number): string => `${(100 * share).toFixed(1)} %`;
const successShare = ({ succeeded, offered }: Tally): number => succeeded / offered;

function cells(measurement: Measurement, capacity: number): readonly string[] {
  const { tally, lightClients, cpuSeconds, longestTurnMs, peakRssBytes } = measurement;
  return [
    count(offeredRate(tally)),
    count(successRate(tally)),
    (successRate(tally) / capacity).toFixed(2),
    count(tally.succeeded / cpuSeconds),
    percent(tally.cpuSeconds / tally.perSecond.length),
    percent(Math.min(...Object.values(lightClients).map(successShare))),
    perNode(longestTurnMs),
    perNode(peakRssBytes, MIB),
  ];
}
