// `tidemark restore` and `tidemark objects` on one site. The operator accepts a loss only while no other site
// exists, and gives up exactly the offsets that the command has named.

import { isFailure } from '@tidemark/core';
import type { OffsetRange, RestoreRequest } from '@tidemark/tiering';
import type { SimPrng } from '../ports/sim-prng.ts';
import { PartitionHistory } from './partition-history.ts';
import type { RestoreWorld } from './restore-world.ts';
import type { Site } from './site.ts';

const WAIT_MS = 60_000;

export class RestoreCommands {
  readonly #world: RestoreWorld;
  readonly #site: Site;
  readonly #prng: SimPrng;

  constructor(world: RestoreWorld, site: Site, prng: SimPrng) {
    this.#world = world;
    this.#site = site;
    this.#prng = prng;
  }

  async detach(topic: string): Promise<void> {
    await this.#request(`${this.#site.clusterId}/${topic}//`, { topic, detach: true });
  }

  /** The new topic must keep the acknowledged records that its first manifests list. */
  async restore(prefix: string, topic: string, takeOver = this.#prng.chance(3)): Promise<void> {
    const { contents, checks } = this.#world;
    const prng = this.#prng;
    const options = {
      takeOver,
      allowIncomplete: prng.chance(2),
      finishUploads: prng.chance(2),
    };
    await this.#request(prefix, { topic, configs: { 'retention.ms': '-1' }, ...options });
    const { image, topics } = this.#site;
    const restored = image.topicByName(topic);
    if (restored === undefined) return;
    const histories = restored.partitions.map(({ partition }) => {
      const { manifest, startOffset = 0, endOffset = 0 } = image.remoteLog(restored.id, partition) ?? {};
      const values = contents.treeOf(manifest?.key).flatMap((key) => contents.valuesIn(key));
      const records = values.flatMap((value) => checks.records.get(value) ?? []);
      return new PartitionHistory(
        records.filter(({ offset }) => offset >= startOffset && offset < endOffset),
        endOffset,
      );
    });
    topics.set(topic, histories);
  }

  async takeOver(): Promise<void> {
    const partition = this.#site.partitions.findLast(({ remote }) => remote?.source !== undefined);
    if (partition === undefined) return;
    const { prefixes } = partition.remote!.source!;
    const options = { topic: partition.topic, takeOver: true };
    const rejection = await this.#request(prefixes[0]!, options);
    const id = /--accept-loss=(\w+)/.exec(rejection)?.[1];
    if (id === undefined || !this.#isAlone || this.#prng.chance(2)) return;
    for (const [, index, text] of rejection.matchAll(/partition (\d+): ([^;.]*)/g)) {
      const ranges = [...text!.matchAll(/(\d+)(?: to (\d+))?/g)].map(([, first, last = first]) => ({
        baseOffset: Number(first),
        endOffset: Number(last) + 1,
      }));
      for (const prefix of prefixes) this.#giveUp(`${prefix}${index}/`, ranges);
    }
    await this.#request(prefixes[0]!, { ...options, acceptedLosses: [id] });
  }

  async deleteDoubtful(storedTopic: string): Promise<void> {
    const { clock } = this.#world;
    if (!this.#isAlone || !(await this.#world.waitForHealth(this.#site))) return;
    const { restores } = this.#site.brokers[0]!;
    const resolve = (deleteIds: readonly string[]) =>
      clock.settle(restores.resolveDoubtfulObjects('id', { storedTopic, deleteIds }, WAIT_MS));
    const listing = await resolve([]);
    if (listing === undefined || isFailure(listing)) return;
    const folders = listing.folders.filter(({ keepReason }) => keepReason === '');
    for (const { prefix, partition, offsets } of folders) this.#giveUp(`${prefix}${partition}/`, offsets);
    clock.trace.note('DOUBTFUL', JSON.stringify(folders));
    await resolve(folders.map(({ id }) => id));
  }

  get #isAlone(): boolean {
    return this.#world.sites.length === 1;
  }

  #giveUp(folder: string, ranges: readonly OffsetRange[]): void {
    const { contents, checks } = this.#world;
    for (const value of contents.bucket.keys(folder).flatMap((key) => contents.valuesIn(key))) {
      const record = checks.records.get(value);
      if (record === undefined) continue;
      record.isReleased ||= ranges.some(
        (each) => each.baseOffset <= record.offset && record.offset < each.endOffset,
      );
    }
  }

  /** Resolves with the result, or the message of the error. */
  async #request(
    prefix: string,
    options: Partial<RestoreRequest> & Pick<RestoreRequest, 'topic'>,
  ): Promise<string> {
    const { clock } = this.#world;
    if (!(await this.#world.waitForHealth(this.#site))) return '';
    const [sourceCluster = '', storedTopic = '', generation = ''] = prefix.split('/');
    const request: RestoreRequest = {
      sourceCluster,
      storedTopic,
      generation,
      replicationFactor: 0,
      configs: {},
      takeOver: false,
      allowIncomplete: false,
      detach: false,
      validateOnly: false,
      acceptedLosses: [],
      finishUploads: false,
      allowRepeatedJobs: false,
      ...options,
    };
    const outcome = await clock.settle(this.#site.brokers[0]!.restores.restore('id', request, WAIT_MS));
    const result = isFailure(outcome) ? outcome.message : (outcome?.result ?? '');
    clock.trace.note('RESTORE', prefix, JSON.stringify(options), result);
    return result;
  }
}
