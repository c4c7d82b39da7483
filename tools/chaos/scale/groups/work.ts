// Runs a consumer group with faults and real processes. Twelve members share 48 partitions of a cluster of
// three while records are written. Members are killed, or frozen for longer than their session, brokers are
// restarted one after another, and the coordinator is killed. Checks the rules of at-least-once processing:
// every record is processed, commits never exceed the processed records, and committed offsets never
// decrease.
//
// The exit code is 1 if a rule is violated. Duplicates are allowed and counted.
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '@tidemark/client';
import { defineScenario, option, type OptionValues, type Verdict } from '@tidemark/harness';
import { eventually } from '../../../../test/eventually.ts';
import { Cluster } from '../../../../test/integration/cluster.ts';
import { MemberProcess } from './member-process.ts';

const TOPIC = 'jobs';
const GROUP = 'workers';
const SESSION_MS = 6_000;

const startMs = performance.now();
const say = (text: string): void =>
  void process.stdout.write(`[${((performance.now() - startMs) / 1000).toFixed(1).padStart(6)} s] ${text}\n`);

/** The processed offsets of each partition, and the number of duplicates. */
class Processed {
  readonly #seen: readonly Set<number>[];
  /** All records below this offset are processed. */
  readonly #contiguous: number[];
  total = 0;
  duplicates = 0;

  constructor(partitions: number) {
    this.#seen = Array.from({ length: partitions }, () => new Set<number>());
    this.#contiguous = new Array<number>(partitions).fill(0);
  }

  add(partition: number, first: number, next: number): void {
    const seen = this.#seen[partition]!;
    for (let offset = first; offset < next; offset++) {
      if (seen.has(offset)) this.duplicates++;
      else {
        seen.add(offset);
        this.total++;
      }
    }
    while (seen.has(this.#contiguous[partition]!)) this.#contiguous[partition]!++;
  }

  upTo(partition: number): number {
    return this.#contiguous[partition]!;
  }
}

const OPTIONS = {
  records: option.positive('number of records').default(100_000),
  members: option.positive('members of the group, at least 7').default(12),
  partitions: option.positive('number of partitions').default(48),
  seconds: option.positive('time in which the records are written').default(70),
  strategy: option.text('name', 'partition.assignment.strategy').default('cooperative-sticky'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'A consumer group processes every record while members and brokers fail',
  options: OPTIONS,
  run,
});

async function run(values: Options): Promise<Verdict> {
  const cluster = await Cluster.start({
    nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
    settings: { 'group.initial.rebalance.delay.ms': '500' },
  });
  const members: MemberProcess[] = [];
  const processed = new Processed(values.partitions);
  const faults: string[] = [];
  let generations = 0;
  let lost = 0;
  const errors = new Map<string, number>();
  let spawned = 0;

  function spawnMember(): MemberProcess {
    const member = new MemberProcess({
      addresses: cluster.addresses(),
      groupId: GROUP,
      topic: TOPIC,
      strategy: values.strategy,
      msPerRecord: 1,
      sessionTimeoutMs: SESSION_MS,
      name: `member-${++spawned}`,
      onLine: (_, kind, rest) => {
        if (kind === 'd') processed.add(Number(rest[0]), Number(rest[1]), Number(rest[2]));
        if (kind === 'g') generations = Math.max(generations, Number(rest[0]));
        if (kind === 'l') lost++;
        if (kind === 'e') {
          const text = rest.join(' ').slice(0, 120);
          errors.set(text, (errors.get(text) ?? 0) + 1);
        }
      },
    });
    members.push(member);
    return member;
  }

  try {
    const admin = cluster.admin();
    await admin.topics.create({
      name: TOPIC,
      partitions: values.partitions,
      replicationFactor: 3,
      configs: { 'min.insync.replicas': '2' },
    });
    for (let at = 0; at < values.members; at++) spawnMember();

    const producer = new Producer({ brokers: cluster.addresses() });
    let acknowledged = 0;
    const end = { isDone: false };
    const producing = (async () => {
      const begunMs = performance.now();
      for (let at = 0; at < values.records; at++) {
        producer.send({ topic: TOPIC, partition: at % values.partitions, value: `${at}` }, (error) => {
          if (error === undefined) acknowledged++;
          else faults.push(`a record could not be written: ${String(error)}`);
        });
        if (at % 200 === 199) {
          const dueMs = ((at + 1) / values.records) * values.seconds * 1_000;
          const aheadMs = dueMs - (performance.now() - begunMs);
          if (aheadMs > 0) await sleep(aheadMs);
        }
      }
      await producer.flush();
      await producer.close();
    })();

    const committed = new Array<number>(values.partitions).fill(0);
    let samples = 0;
    async function sampleCommitted(): Promise<void> {
      const offsets = await admin.groups.listOffsets(GROUP);
      samples++;
      for (const { partition, offset } of offsets) {
        if (offset < committed[partition]!) {
          faults.push(
            `the committed offset of ${partition} decreased from ${committed[partition]} to ${offset}`,
          );
        }
        // The output for these records may still be in a pipe, so check again before reporting a fault.
        if (offset > processed.upTo(partition)) {
          await sleep(500);
          if (offset > processed.upTo(partition)) {
            faults.push(
              `${partition} is committed up to ${offset}, processed up to ${processed.upTo(partition)}`,
            );
          }
        }
        committed[partition] = Math.max(committed[partition]!, offset);
      }
    }
    const sampling = (async () => {
      while (!end.isDone) {
        await sampleCommitted().catch(() => undefined);
        await sleep(200);
      }
    })();

    await eventually(
      'every partition has an owner',
      () => {
        const owned = new Set(members.flatMap((member) => [...member.owned]));
        return owned.size === values.partitions ? true : undefined;
      },
      90_000,
    );
    say(`${members.length} members own ${values.partitions} partitions, generation ${generations}`);

    const slot = (values.seconds * 1_000) / 10;
    for (let round = 0; round < 4; round++) {
      await sleep(slot / 2);
      const victim = members.filter(({ isRunning }) => isRunning)[round * 2]!;
      await victim.end('SIGKILL');
      say(`killed ${victim.name}, which had ${victim.owned.size} partitions`);
      victim.owned.clear();
      spawnMember();
      await sleep(slot / 2);
      if (round % 2 === 0) {
        const frozen = members.filter(({ isRunning }) => isRunning)[round + 1]!;
        frozen.signal('SIGSTOP');
        say(`froze ${frozen.name} for ${SESSION_MS + 3_000} ms`);
        void sleep(SESSION_MS + 3_000).then(() => {
          frozen.signal('SIGCONT');
          say(`${frozen.name} continues`);
        });
      }
    }
    for (const node of cluster.nodes) {
      await node.server.stop();
      await node.supervise();
      say(`broker ${node.id} was restarted`);
      await eventually('everything in sync', async () => {
        const listed = await cluster.cli(['partition', 'list', '--under-replicated', '-o', 'json']);
        return listed.code === 0 && (JSON.parse(listed.stdout) as unknown[]).length === 0 ? true : undefined;
      });
    }
    const { coordinatorId } = await admin.groups.describe(GROUP);
    const coordinator = cluster.node(coordinatorId);
    await coordinator.server.kill();
    say(`killed broker ${coordinator.id}, the group's coordinator`);
    await sleep(3_000);
    await coordinator.supervise();
    await producing;
    say(`${acknowledged} records acknowledged`);
    const outcome = await eventually(
      'every record is processed',
      () => (processed.total >= values.records ? processed.total : undefined),
      120_000,
    ).catch((error: unknown) => String(error));
    if (outcome !== values.records)
      faults.push(`processed ${processed.total} of ${values.records}: ${outcome}`);
    for (const member of members) await member.end('SIGTERM');
    end.isDone = true;
    await sampling;
    await sampleCommitted();
    const left = committed.reduce((sum, offset) => sum + offset, 0);
    if (left !== values.records) faults.push(`committed ${left} of ${values.records} after an orderly end`);
    say(
      `processed ${processed.total}, duplicates ${processed.duplicates} (${((100 * processed.duplicates) / values.records).toFixed(2)} %), generations ${generations}, ${lost} times partitions were lost, ${samples} samples of the committed offsets`,
    );
    for (const [text, count] of errors) say(`${count} x ${text}`);
  } finally {
    for (const member of members) {
      member.signal('SIGCONT');
      await member.end('SIGKILL');
    }
    await cluster.dispose();
  }
  for (const fault of faults) say(`WRONG ${fault}`);
  return { passed: faults.length === 0 };
}
