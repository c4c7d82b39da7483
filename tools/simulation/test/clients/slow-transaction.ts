// Makes the transaction of a silent process look slow instead of crashed.
import { Admin } from '@tidemark/client/admin';
import { transactionService } from '@tidemark/grpc';
import { failureOf, type ClientFixture } from './client-fixture.ts';

/** Sends the heartbeats of the only open transaction for 15 s. */
export async function sendHeartbeatsInstead(fixture: ClientFixture): Promise<void> {
  const process = fixture.process('heartbeats');
  const { transactions } = new Admin(process.options);
  const { transactionalId } = (await transactions.list()).transactions.find(
    ({ state }) => state === 'Ongoing',
  )!;
  const { producerId, producerEpoch } = await transactions.describe(transactionalId);
  const request = { transactionalId, producerId, producerEpoch };
  for (let count = 0; count < 50; count++) {
    for (const address of fixture.network.addresses)
      void failureOf(
        process.options.transport!(address).unary(transactionService.TxnHeartbeat, request, {
          timeoutMs: 300,
        }),
      );
    await process.pause(300);
  }
}
