// Which worker a stream belongs to, and the tokens and delivery IDs that let another stream continue its jobs.
//
// Contract: a client can forge all of them. They only name locks, which the leaders check with the caller's permissions.

import { invalidTokenError, jobDeliveryId, workerToken } from '@tidemark/api';
import type { ResumableJob } from '@tidemark/client/internal';
import {
  formatStreamMember,
  MAX_WORKER_DELIVERIES,
  parseStreamMember,
  TidemarkError,
  topicIdFromBytes,
  type StreamMember,
} from '@tidemark/core';
import type { WorkerResumeOutput, WorkerStartOutput } from '@tidemark/messages';
import { invalidRequest } from '../invalid-request.ts';

/** A delivery of an earlier stream. */
export interface ResumedDelivery {
  readonly id: Uint8Array;
  /** The job is undefined if the worker also has a later delivery of it, which means that this one has ended. */
  readonly job: Omit<ResumableJob, 'topic'> | undefined;
}

export interface Resumption {
  readonly queueId: string;
  readonly formerMemberId: string;
  readonly deliveries: readonly ResumedDelivery[];
}

const TOKEN_FIELD = 'resume.resume_token, with this queue,';

export class WorkerIdentity {
  readonly memberId: string;
  readonly resumption: Resumption | undefined;
  readonly #member: StreamMember;
  readonly #tokenScope: string;
  #sequence = 0;

  /** Throws INVALID_REQUEST. */
  constructor(clusterId: string, { queue, resume }: WorkerStartOutput, random: () => number) {
    const randomId = topicIdFromBytes(Uint8Array.from({ length: 16 }, () => Math.floor(random() * 256)));
    this.#tokenScope = `${clusterId} ${queue}`;
    if (resume === null) this.#member = { ownerId: randomId, streamNumber: 0 };
    else {
      const { queueId, memberId } = workerToken.decode(this.#tokenScope, TOKEN_FIELD, resume.resumeToken);
      this.#member = nextMember(memberId, resume);
      this.resumption = { queueId, formerMemberId: memberId, deliveries: this.#decodeAll(resume) };
    }
    this.memberId = formatStreamMember(this.#member, randomId.slice(0, 6));
  }

  token(queueId: string): Uint8Array {
    return workerToken.encode(this.#tokenScope, { queueId, memberId: this.memberId });
  }

  nextDeliveryId(job: ResumableJob): Uint8Array {
    const { ownerId, streamNumber } = this.#member;
    return jobDeliveryId.encode(ownerId, {
      streamNumber,
      sequence: ++this.#sequence,

      ...job,
    });
  }

  /** Throws INVALID_REQUEST unless a stream of this worker has issued the ID. */
  decodeDeliveryId(field: string, id: Uint8Array): ReturnType<typeof jobDeliveryId.decode> {
    try {
      return jobDeliveryId.decode(this.#member.ownerId, field, id);
    } catch (thrown) {
      if (!(thrown instanceof TidemarkError)) throw thrown;
      throw invalidRequest(
        `${field} does not name a delivery to this worker; send the delivery_id of a job unchanged`,
      );
    }
  }

  #decodeAll({ deliveryIds }: WorkerResumeOutput): readonly ResumedDelivery[] {
    if (deliveryIds.length > MAX_WORKER_DELIVERIES)
      throw invalidRequest(
        `resume has ${deliveryIds.length} delivery_ids, above the limit of ${MAX_WORKER_DELIVERIES}; leave out the jobs whose results are confirmed`,
      );
    const newestFirst = deliveryIds
      .map((id, at) => ({
        id: new Uint8Array(id),
        ...this.decodeDeliveryId(`resume.delivery_ids[${at}]`, id),
      }))
      .sort((one, other) => other.streamNumber - one.streamNumber || other.sequence - one.sequence);
    const positions = new Set<string>();
    return newestFirst.map(({ id, ...job }) => {
      const position = `${job.topicId} ${job.partition} ${job.offset}`;
      const isNewest = !positions.has(position);
      positions.add(position);
      return { id, job: isNewest ? job : undefined };
    });
  }
}

function nextMember(formerMemberId: string, { streamNumber }: WorkerResumeOutput): StreamMember {
  const former = parseStreamMember(formerMemberId);
  if (former === undefined) throw invalidTokenError('worker', TOKEN_FIELD);
  if (streamNumber > former.streamNumber) return { ownerId: former.ownerId, streamNumber };
  throw invalidRequest(
    `resume.stream_number is ${streamNumber}, but must be above ${former.streamNumber}; add 1 for each stream that the worker opens`,
  );
}
