// Each way in which an error reaches a caller of the public API uses the caller's terms.
import { expect } from 'chai';
import { publicAdminService, queueService, recordService, type CallDefinition } from '@tidemark/grpc';
import type { NewJob } from '@tidemark/messages';
import { callerScenario, type PlainCaller } from '@tidemark/simulation/fixtures';

const FOREIGN = /batch\.size|\.timeout\.ms|max\.block|\([a-z]{2,}[A-Z]\w+[ )]/;
const large = new Uint8Array(1_100_000);

function expectText(text: string, part: string): void {
  expect(text, text).to.include(part).and.not.match(FOREIGN);
}

const outcomeOf = <I>(
  { process, address }: PlainCaller,
  method: CallDefinition<I, unknown>,
  request: NoInfer<I>,
) =>
  process.options.transport!(address)
    .unary(method, request, { timeoutMs: 60_000 })
    .then((response) => JSON.stringify(response), String);

describe('an error of the public API', () => {
  callerScenario('names the fields of records, jobs and queues', async (ann, fixture) => {
    const produce = (record: object) =>
      outcomeOf(ann, recordService.ProduceRecords, { topic: 'in', records: [record] });
    expectText(await produce({ value: large }), 'Send a smaller record');
    expectText(await produce({ delayMs: -1 }), 'delay_ms');
    const declare = (options: object) =>
      outcomeOf(ann, publicAdminService.DeclareQueue, { queue: 'jobs', partitionCount: 1, options });
    expectText(await declare({ attempts: -1 }), 'options.attempts');
    await declare({ maxBacklog: { jobs: 1 } });
    const add = (...jobs: NewJob[]) => outcomeOf(ann, queueService.AddJobs, { queue: 'jobs', jobs });
    for (const field of ['delayMs', 'debounceMs', 'timeoutMs', 'backoffMs'])
      expectText(await add({ id: 'a', [field]: -1 }), `${field.slice(0, -2)}_ms is -1`);
    expectText(await add({ deliverAtMs: 2 ** 50 }), 'deliver_at_ms');
    expectText(await add({}, { data: large }), 'Send a smaller record');
    await fixture.pause(1_000);
    expectText(await add({}), 'max_backlog');
    const flow = (root: object) =>
      outcomeOf(ann, queueService.AddFlow, { jobs: [{ queue: 'jobs', job: {}, ...root }] });
    expectText(await flow({}), 'max_backlog');
    expectText(await flow({ failParentOnFailure: true }), 'fail_parent_on_failure');
  });

  callerScenario('names the fields of a worker, also in the failures of its jobs', async (ann, fixture) => {
    await ann.call(queueService.AddJobs, { queue: 'jobs', jobs: [{}, {}] });
    const start = { queue: 'jobs', slots: 2, maxProcessingMs: 2_000 };
    const { stream, responses } = ann.open(queueService.ProcessJobs, { start });
    const jobs = () => responses.flatMap(({ job }) => job ?? []);
    await fixture.until(() => jobs().length === 2);
    const completed = { records: [{ topic: 'out', value: large }] };
    stream.write({ update: { results: [{ deliveryId: jobs()[0]!.deliveryId, completed }] } });
    await fixture.pause(3_000);
    for (const [at, part] of ['Send a smaller record', 'start.max_processing_ms'].entries()) {
      expectText(JSON.stringify(responses), part);
      expectText(await outcomeOf(ann, queueService.FindJob, { queue: 'jobs', id: jobs()[at]!.id }), part);
    }
  });
});
