// An application with a queue that its first call creates, without any option. Some jobs die and stay dead.
// The application stores the generated IDs outside of the cluster, and looks all of them up when it stops.

import { connect, HandlerError, UnrecoverableError, type Queue } from '@tidemark/client';
import { ApplicationLoad, CLIENT_CONFIG } from '../clients/application-load.ts';
import { MAIL_TOPICS, MAILS } from './backup-options.ts';
import { oldestMoment, type StoredBackup } from './stored-backup.ts';

/** Times are those of the wall clock. Infinity means that this cluster need not know of the event. */
interface Mail {
  readonly data: string;
  readonly addedMs: number;
  ending?: { readonly state: 'completed' | 'dead'; readonly atMs: number } | undefined;
}

const UNDELIVERABLE = 'undeliverable';

export class MailLoad extends ApplicationLoad {
  readonly clients = ['mails'];
  readonly #process = this.process('mails');
  /** By ID. It also has the jobs that were lost with earlier clusters. */
  readonly #mails = new Map<string, Mail>();

  /** Remembers the IDs of the cluster before this one, whether or not that has left a backup. */
  succeed(predecessor: MailLoad): void {
    for (const [id, { data }] of predecessor.#mails) this.#mails.set(id, { data, addedMs: Infinity });
  }

  restored(source: MailLoad, backup: StoredBackup): void {
    const takenMs = oldestMoment(backup, MAIL_TOPICS);
    for (const [id, { data, addedMs, ending }] of source.#mails) {
      if (addedMs >= takenMs) continue;
      const hasEnded = ending !== undefined && ending.atMs < takenMs;
      this.#mails.set(id, {
        data,
        addedMs: -Infinity,
        ending: hasEnded ? { ...ending, atMs: -Infinity } : undefined,
      });
    }
  }

  start(): void {
    const { brokers, ...own } = this.#process.options;
    const onError = (error: unknown): void => this.note(error);
    const tidemark = connect(brokers, { ...own, config: CLIENT_CONFIG, sendTimeout: 3_000, onError });
    const queue = tidemark.queue<string, string>(MAILS);
    queue.process(({ id, data }) => {
      if (this.#mails.get(id)?.ending?.atMs === -Infinity)
        this.world.violations.report(
          'finished-record-delivered',
          `${id} ended before the backup, and runs again`,
        );
      if (data.startsWith(UNDELIVERABLE)) throw new UnrecoverableError('the address does not exist');
      return `sent ${data}`;
    });
    this.track('the mails', this.#run(queue));
  }

  async #run(queue: Queue<string, string>): Promise<void> {
    while (!this.faultsStopped) {
      await this.until(this.#process, () => this.#add(queue));
      await this.#process.pause(1 + this.prng.below(6 * this.options.pauseMs));
    }
    await this.until(this.#process, () => this.#audit(queue));
  }

  async #add(queue: Queue<string, string>): Promise<void> {
    const { clock, violations } = this.world;
    const data = `${this.prng.chance(3) ? UNDELIVERABLE : 'mail'} ${clock.wallMs()}`;
    const { id } = await queue.add(data);
    if (this.#mails.has(id))
      violations.report(
        'generated-id-reused',
        `${data} has got ${id}, the ID of ${this.#mails.get(id)!.data}`,
      );
    const mail: Mail = { data, addedMs: clock.wallMs() };
    this.#mails.set(id, mail);
    queue.wait(id).then(
      () => (mail.ending = { state: 'completed', atMs: clock.wallMs() }),
      (error: unknown) => {
        if (error instanceof HandlerError) mail.ending = { state: 'dead', atMs: clock.wallMs() };
        else this.note(error);
      },
    );
  }

  async #audit(queue: Queue<string, string>): Promise<void> {
    const { report } = this.world.violations;
    const mails = [...this.#mails].map(([id, mail]) => ({ ...mail, id }));
    const jobs = await Promise.all(mails.map(({ id }) => queue.find(id)));
    const dead = await queue.list('dead', { limit: 1_000 });
    for (const [at, { id, data, addedMs, ending }] of mails.entries()) {
      const job = jobs[at];
      const letters = dead.filter((each) => each.data === data).length;
      if (job === undefined) {
        if (addedMs !== Infinity) report('lost-write', `the job ${id} with ${data} has vanished`);
      } else if (job.data !== data)
        report('generated-id-reused', `${id} named ${data}, and now names ${job.data}`);
      else if (ending !== undefined && job.state !== ending.state)
        report('lost-write', `${id} was ${ending.state}, and is now ${job.state}`);
      else if (job.state === 'completed' && job.result !== `sent ${data}`)
        report('job-result-wrong', `${id} with ${data} has the result ${job.result}`);
      else if (ending?.state === 'dead' && letters === 0)
        report('lost-write', `${id} has lost its dead letter`);
    }
  }
}
