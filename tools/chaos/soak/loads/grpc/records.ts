// Records over plain gRPC: a producer stream that resumes with its token, and a group of two consumers.
import type { RpcRequest, StubStream } from '../../../../../test/integration/protocols/generated-stubs.ts';
import type { Ledger } from '../../ledger.ts';
import { PARTITIONS, type Workload } from '../../workload.ts';
import { Brokers, keyOf, LIVENESS, type StreamClient } from './brokers.ts';

const TOPIC = 'soak-grpc-records';
/** Two writes for each partition are in flight at a time, so that a resume could change their order. */
const IN_FLIGHT = 2 * PARTITIONS.length;

/** How far the group has come in each partition. Both arrays hold the next offset. */
interface GroupProgress {
  readonly processed: number[];
  /** The broker has confirmed the acknowledgements of the records below these offsets. */
  readonly confirmed: number[];
}

export async function startGrpcRecords(load: Workload): Promise<void> {
  await load.options.soak.admin.topics.create({ name: TOPIC, partitions: PARTITIONS.length });
  const ledger = load.ledger('grpc-records');
  const brokers = new Brokers(load);
  const produce = startProducer(load, brokers);
  const send = async (number: number): Promise<void> => {
    if (load.options.planted !== 'loss' || number !== 100) await produce(number);
  };
  load.every(1_000, () => Promise.all(Array.from({ length: IN_FLIGHT }, () => ledger.write(send))));
  const progress = { processed: PARTITIONS.map(() => 0), confirmed: PARTITIONS.map(() => 0) };
  for (const breakAt of [50, Infinity])
    brokers.keepOpen('ConsumeRecords', { ...consumer(load, ledger, progress), breakAt });
}

/** Returns a function that sends a number, and resolves when its result has arrived. */
function startProducer(
  { options: { planted, report } }: Workload,
  brokers: Brokers,
): (number: number) => Promise<void> {
  const pending: { request: RpcRequest<'ProduceRecordStream'>; resolve: () => void }[] = [];
  let resumeToken: Uint8Array | undefined;
  let ready: StubStream<'ProduceRecordStream'> | undefined;
  /** The number of pending writes that were sent at least once. */
  let sent = 0;
  brokers.keepOpen('ProduceRecordStream', {
    breakAt: 100,
    start() {
      ready = undefined;
      const resume =
        resumeToken === undefined || planted === 'repeat' ? {} : { resumeToken, resendCount: sent };
      return { start: { topics: [TOPIC], liveness: LIVENESS, ...resume } };
    },
    onResponse({ started, result }, stream) {
      resumeToken = (started ?? result)?.resumeToken ?? resumeToken;
      if (started) {
        ready = stream;
        for (const { request } of pending) stream.send(request);
        sent = pending.length;
      } else if (result) {
        for (const { error } of result.receipts) if (error) report(`refused: ${TOPIC}: ${error.message}`);
        pending.shift()!.resolve();
        sent--;
      }
    },
  });
  return (number) =>
    new Promise((resolve) => {
      const request = {
        write: {
          topic: TOPIC,
          partition: number % PARTITIONS.length,
          records: [{ value: Buffer.from(`${number}`) }],
        },
      };
      pending.push({ request, resolve });
      if (ready === undefined) return;
      ready.send(request);
      sent++;
    });
}

/**
 * A group may deliver an offset again until its acknowledgement is confirmed, so the ledger gets each offset
 * once. A record that was stored twice has two offsets, and the ledger reports it.
 */
function consumer(
  { options: { report } }: Workload,
  ledger: Ledger,
  { processed, confirmed }: GroupProgress,
): Omit<StreamClient<'ConsumeRecords'>, 'breakAt'> {
  const unconfirmed = new Map<string, { deliveryId: Uint8Array; partition: number; offset: number }>();
  let resumeToken: Uint8Array | undefined;
  /** Later confirmations to the other member prove nothing, because records may already be on their way. */
  let confirmedAtJoin: readonly number[] = [];
  return {
    start(streamNumber) {
      confirmedAtJoin = [...confirmed];
      const processedDeliveryIds = [...unconfirmed.values()].map(({ deliveryId }) => deliveryId);
      const resume = resumeToken && { resumeToken, processedDeliveryIds };
      return { join: { group: TOPIC, topics: [TOPIC], liveness: LIVENESS, streamNumber, ...resume } };
    },
    onResponse({ joined, records, acknowledged, lost, gap }, stream) {
      if (joined) resumeToken = joined.resumeToken;
      if (gap) report(`gap: ${JSON.stringify(gap)}`);
      for (const { deliveryId, partition, offset, value } of records?.records ?? []) {
        unconfirmed.set(keyOf(deliveryId), { deliveryId, partition, offset });
        if (offset < confirmedAtJoin[partition]!)
          report(`redelivered: offset ${offset} of ${TOPIC}-${partition}`);
        if (offset < processed[partition]!) continue;
        processed[partition] = offset + 1;
        ledger.see(Number(Buffer.from(value!).toString()), `partition ${partition}`);
      }
      if (records)
        stream.send({ acknowledge: { deliveryIds: records.records.map(({ deliveryId }) => deliveryId) } });
      for (const key of (acknowledged ?? lost)?.deliveryIds.map(keyOf) ?? []) {
        const record = unconfirmed.get(key);
        unconfirmed.delete(key);
        if (acknowledged && record)
          confirmed[record.partition] = Math.max(confirmed[record.partition]!, record.offset + 1);
      }
    },
  };
}
