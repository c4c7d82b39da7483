// FindCoordinator. Since version 4, a request names several groups.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorDetail, type Coordinator, type ResponseError } from '@tidemark/messages';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';

const { array, int16, int32, int8, string, struct } = kafkaTypes;

export const findCoordinator = defineApi({
  key: 10,
  name: 'FindCoordinator',
  versions: [0, 6],
  flexibleSince: 3,
  request: {
    key: string.until(3),
    keyType: int8.since(1),
    coordinatorKeys: array(string).since(4),
  },
  response: {
    throttleTimeMs: int32.or(0).since(1),
    errorCode: int16.or(0).until(3),
    errorMessage: string.nullable().or('').since(1).until(3),
    nodeId: int32.or(0).until(3),
    host: string.or('').until(3),
    port: int32.or(0).until(3),
    coordinators: array(
      struct({
        key: string,
        nodeId: int32,
        host: string,
        port: int32,
        errorCode: int16,
        errorMessage: string.nullable(),
      }),
    )
      .or([])
      .since(4),
  },
});

type Request = RequestOf<typeof findCoordinator>;
type Found = Omit<Coordinator, 'groupId'>;

const GROUP = 0;
const TRANSACTION = 1;

const keysOf = ({ key, coordinatorKeys }: Request, version: number): readonly string[] =>
  version < 4 ? [key] : coordinatorKeys;

const notFound = (key: string, error: ResponseError) => ({
  key,
  nodeId: -1,
  host: '',
  port: -1,
  errorCode: errorCode(error),
  errorMessage: error.message,
});

type Response = Omit<ReturnType<typeof notFound>, 'errorMessage'> & { readonly errorMessage: string | null };

function resultOf(key: string, { error, nodeId = -1, host = '', port = 0 }: Found): Response {
  if (error != null) return notFound(key, error as ResponseError);
  if (port > 0) return { key, nodeId, host, port, errorCode: 0, errorMessage: null };
  const message = `broker ${nodeId}, the coordinator, has no listener for this protocol`;
  return notFound(key, errorDetail('COORDINATOR_NOT_AVAILABLE', message));
}

/** Before version 4, the fields of the only coordinator are part of the response itself. */
const responseOf = (coordinators: readonly Response[]) => ({ ...coordinators[0], coordinators });

export const findCoordinatorHandler = defineHandler(findCoordinator, {
  async handle({ run, version }, request) {
    const keys = keysOf(request, version);
    switch (request.keyType) {
      case GROUP: {
        const { coordinators = [] } = await run(requests.findCoordinator, { groupIds: [...keys] });
        return responseOf(coordinators.map(({ groupId = '', ...found }) => resultOf(groupId, found)));
      }
      case TRANSACTION: {
        const transactionalIds = [...keys];
        const { coordinators = [] } = await run(requests.findTransactionCoordinators, { transactionalIds });
        return responseOf(
          coordinators.map(({ transactionalId = '', ...found }) => resultOf(transactionalId, found)),
        );
      }
      default: {
        const message = `coordinators of type ${request.keyType} are not supported: only those of consumer groups (0) and transactions (1) are`;
        return responseOf(keys.map((key) => notFound(key, errorDetail('INVALID_REQUEST', message))));
      }
    }
  },
  errorResponse: (request, error, version) =>
    responseOf(keysOf(request, version).map((key) => notFound(key, error))),
});
