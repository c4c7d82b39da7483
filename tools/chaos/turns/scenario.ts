// Measures the longest turn of the event loop for each large request and event. It counts the CPU time of the
// main thread, so other load on the machine matters little. Each part gets a new cluster.
import {
  defineScenario,
  option,
  print,
  type OptionValues,
  type RunContext,
  type Verdict,
} from '@tidemark/harness';
import { callGrpc, callKafka, findError } from './any-call.ts';
import { causeEvents } from './cluster-events.ts';
import { sendAllKafkaApis, sendAllRpcs } from './generated-requests.ts';
import { changeMetadata } from './metadata-changes.ts';
import { startProbed } from './probed-cluster.ts';
import { sendRecords } from './record-requests.ts';

const MAX_TURN_MS = 100;

/** A single node leads every partition and coordinates every group, so it does all the work of a request. */
const PARTS = {
  grpc: { nodeCount: 1, run: sendAllRpcs },
  kafka: { nodeCount: 1, run: sendAllKafkaApis },
  records: { nodeCount: 1, run: sendRecords },
  metadata: { nodeCount: 3, run: changeMetadata },
  events: { nodeCount: 3, run: causeEvents },
};
const PART_NAMES = Object.keys(PARTS) as (keyof typeof PARTS)[];

const OPTIONS = {
  parts: option.choice(PART_NAMES, 'parts').list().default(PART_NAMES),
  only: option.text('pattern', 'run only the steps whose label matches'),
  profiles: option.text('folder', 'write CPU profiles of the nodes, and print where each turn is in them'),
};

export const scenario = defineScenario({
  summary: `Send the largest requests; no turn of the event loop may exceed ${MAX_TURN_MS} ms of CPU time`,
  options: OPTIONS,
  run,
});

async function run(
  { parts, only = '', profiles }: OptionValues<typeof OPTIONS>,
  { defer }: RunContext,
): Promise<Verdict> {
  let [longCount, failedCount] = [0, 0];
  for (const part of parts) {
    const cluster = await startProbed(PARTS[part].nodeCount, profiles);
    defer(() => cluster.dispose());
    const { CLIENT, KAFKA } = cluster.nodes.at(-1)!.listeners;
    // The start of the process loads its code in one turn.
    await cluster.takeLongestTurn();
    await PARTS[part].run({
      nodes: cluster.nodes,
      grpc: (name, request, timeoutMs) => callGrpc(CLIENT, name, request, timeoutMs),
      kafka: (name, request) => callKafka(KAFKA!, name, request),
      async measure(label, action) {
        if (!new RegExp(only).test(label)) return;
        const error = findError(await action());
        const { cpuMs, place } = await cluster.takeLongestTurn();
        if (cpuMs > MAX_TURN_MS) longCount += 1;
        if (error !== undefined) failedCount += 1;
        const notes = `${profiles === undefined ? '' : ` [${place}]`}${error === undefined ? '' : ` FAILED: ${error}`}`;
        print(`${`${cpuMs || '<10'}`.padStart(5)} ms  ${label}${notes}`);
      },
    });
    await cluster.dispose();
  }
  return {
    passed: longCount + failedCount === 0,
    detail: `steps with a turn above ${MAX_TURN_MS} ms: ${longCount}; failed steps: ${failedCount}`,
  };
}
