// Sends every RPC and Kafka API with as many entries as the node accepts. Most entries get an error.
import { entryLimits } from '@tidemark/net';
import { grpcRequest, kafkaRequest, type Filling } from '../../../test/integration/memory/filled-requests.ts';
import { APIS, grpcFrame, METHODS } from './any-call.ts';
import { fill, PARTITION_COUNT, type Trial } from './trial.ts';

const { answered, total } = entryLimits(0, PARTITION_COUNT);
/** Many requests have a lower limit of their own. */
const ENTRY_COUNTS = [total, answered, 16_000, 10_000, 5_000, 1_000];
const MAX_GRPC_BYTES = 1_000_000;
/** These would destroy what later requests need, so they name only missing resources. */
const DESTRUCTIVE = /^(Delete(Topic|Queue)|Remove|(Create|Add)Partitions$|AlterQueue|UpdateQueue)/;

/** Sends each distinct form of a request, with fewer and fewer entries until the node accepts it. */
async function sendLargest(
  topicId: string | undefined,
  build: (filling: Filling) => unknown,
  send: (filling: Filling) => Promise<object>,
): Promise<void> {
  const forms = [undefined, topicId].flatMap((id) =>
    [false, true].map((isNested) => ({ topicId: id, isNested })),
  );
  const distinct = new Map(forms.map((form) => [JSON.stringify(build({ ...form, entryCount: 20 })), form]));
  for (const form of distinct.values()) {
    for (const entryCount of ENTRY_COUNTS) {
      const { error } = (await send({ ...form, entryCount })) as { error?: { message: string } | null };
      if (!/limit|above|at most|more than|closed/.test(error?.message ?? '')) break;
    }
  }
}

export async function sendAllRpcs(trial: Trial): Promise<void> {
  const topicId = await fill(trial);
  for (const [name, method] of METHODS) {
    const build = (filling: Filling): object => grpcRequest(method.request, filling);
    await trial.measure(name, () =>
      sendLargest(DESTRUCTIVE.test(name) ? undefined : topicId, build, (filling) => {
        const entryBytes = grpcFrame(name, build({ ...filling, entryCount: 1_000 })).length / 1_000;
        const entryCount = Math.min(filling.entryCount, Math.floor(MAX_GRPC_BYTES / entryBytes));
        return trial.grpc(name, build({ ...filling, entryCount }), method.responseStream ? 1_000 : 10_000);
      }),
    );
  }
}

export async function sendAllKafkaApis(trial: Trial): Promise<void> {
  const topicId = await fill(trial);
  for (const [name, api] of APIS) {
    const build = (filling: Filling): object => kafkaRequest(api.request.field, filling) as object;
    await trial.measure(`Kafka's ${name}`, () =>
      sendLargest(DESTRUCTIVE.test(name) ? undefined : topicId, build, (filling) =>
        trial.kafka(name, build(filling)),
      ),
    );
  }
}
