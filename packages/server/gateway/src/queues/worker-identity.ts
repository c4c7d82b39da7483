// Identifies the worker behind a ProcessJobs stream, and encodes the resume tokens and delivery IDs with
// which a later stream takes over the worker's jobs.
//
// A client can forge tokens and delivery IDs, so they grant no permission. They only name job locks, which
// the partition leaders check with the caller's permissions.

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

/** A job that the worker received on an earlier stream and listed in its resume request. */
export interface ResumedDelivery {
  readonly id: Uint8Array;
  /**
   * The job to take over. The field is undefined if the worker also listed a later delivery of the same job,
   * which proves that this delivery has ended.
   */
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

  /**
   * Creates a new identity, or continues the identity in `resume`. Throws INVALID_REQUEST if the resume
   * token, the stream number or a delivery ID is invalid.
   */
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
