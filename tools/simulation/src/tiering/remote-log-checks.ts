// Compares the bucket with the newest metadata, for all tiered topics. It reads the objects directly, without
// the production reader.

import { EMPTY_REMOTE_LOG, type MetadataImage, type RemoteLogState } from '@tidemark/controller';
import type { LeaderEpoch, PartitionIndex, TopicId } from '@tidemark/core';
import {
  conflictKey,
  decodeObject,
  type Extent,
  folderOf,
  indexCodec,
  manifestCodec,
  markerKey,
  pageCodec,
  parseObjectKey,
} from '@tidemark/tiering';
import type { ReportViolation } from '../cluster/checkers/violations.ts';
import type { SimBucket } from '../ports/sim-bucket.ts';
import type { TieredHistory } from './tiered-history.ts';
import { UNCLEAN_TOPIC } from './tiering-options.ts';

/** A partition in one image. */
export interface RemoteLog {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly leaderEpoch: LeaderEpoch;
  readonly prefix: string;
  readonly state: RemoteLogState;
}

export function remoteLogsOf(image: MetadataImage): readonly RemoteLog[] {
  return [...image.topics()].flatMap(({ name: topic, id: topicId, partitions }) => {
    const prefix = image.remoteTopic(topicId)?.prefix;
    if (prefix === undefined) return [];
    return partitions.map(({ partition, leaderEpoch }) => {
      const state = image.remoteLog(topicId, partition) ?? EMPTY_REMOTE_LOG;
      return { topic, topicId, partition, leaderEpoch, prefix, state };
    });
  });
}

export class RemoteLogChecks {
  readonly #bucket: SimBucket;
  readonly #report: ReportViolation;
  readonly #historyOf: (log: RemoteLog) => TieredHistory | undefined;
  /** The pages and segments of each manifest and page, at all levels. */
  readonly #listed = new Map<string, readonly Extent[]>();
  readonly #comparedSegments = new Set<string>();
  readonly #commitIds = new Set<string>();
  #logs: readonly RemoteLog[] = [];
  /** Each log after each commit of a version. */
  readonly commits: RemoteLog[] = [];

  constructor(
    bucket: SimBucket,
    report: ReportViolation,
    historyOf: (log: RemoteLog) => TieredHistory | undefined,
  ) {
    this.#bucket = bucket;
    this.#report = report;
    this.#historyOf = historyOf;
  }

  /** Called with the logs of each image that is newer than all before. */
  changed(logs: readonly RemoteLog[]): void {
    for (const log of logs) {
      const before = this.#logs.find(
        (each) => each.prefix === log.prefix && each.partition === log.partition,
      );
      if (before !== undefined && log.state.startOffset < before.state.startOffset) {
        const what = `the start of ${log.prefix}${log.partition} fell from ${before.state.startOffset} to ${log.state.startOffset}`;
        this.#report('deleted-record-back', what);
      }
      if (log.state.commitId === (before?.state.commitId ?? '')) continue;
      this.#checkVersion(log, before);
      this.commits.push(log);
      if (log.state.manifest?.key === before?.state.manifest?.key) continue;
      this.#checkFence(log, before);
      this.#checkRecords(log);
    }
    this.#logs = logs;
  }

  /** Readers need the committed manifest. A restore uses the one with the highest key. */
  observe(): void {
    const keys = this.#bucket.keys();
    for (const log of this.#logs) {
      const { prefix, partition, state } = log;
      if (this.#hasConflict(log) && !this.#mayHaveDoubtfulSegment(log))
        this.#report('false-conflict', `${conflictKey(prefix, partition)} exists without a doubtful segment`);
      const folder = folderOf(prefix, partition, 'manifests');
      for (const manifest of new Set([state.manifest?.key, keys.findLast((key) => key.startsWith(folder))])) {
        const missing = this.#keysOf(manifest).find((key) => this.#bucket.get(key) === undefined);
        if (missing !== undefined) this.#report('remote-object-missing', `${manifest} lacks ${missing}`);
      }
    }
  }

  /**
   * One of `keys` that is in the bucket, although it belongs to no latest commit. A partition with a conflict
   * keeps all objects.
   */
  leftoverOf(keys: readonly string[]): string | undefined {
    const listed = new Set(this.#logs.flatMap(({ state }) => this.#keysOf(state.manifest?.key)));
    for (const { prefix, partition, state } of this.#logs) listed.add(markerKey(prefix, partition, state));
    const kept = this.#logs.filter((log) => this.#hasConflict(log));
    return keys.find(
      (key) =>
        !listed.has(key) &&
        this.#bucket.get(key) !== undefined &&
        !kept.some(({ prefix, partition }) => key.startsWith(`${prefix}${partition}/`)),
    );
  }

  #hasConflict({ prefix, partition }: RemoteLog): boolean {
    return this.#bucket.get(conflictKey(prefix, partition)) !== undefined;
  }

  /** In one history, only an unclean election leaves an orphan with records that the partition lacks. */
  #mayHaveDoubtfulSegment({ topic, prefix, partition, state }: RemoteLog): boolean {
    if (topic !== UNCLEAN_TOPIC) return false;
    const listed = this.#keysOf(state.manifest?.key);
    return this.#bucket.keys(folderOf(prefix, partition, 'segments')).some((key) => !listed.includes(key));
  }

  /** Also for the first commit of a leader, which has no manifest of its own. */
  #checkVersion({ prefix, state: { version, commitId } }: RemoteLog, before: RemoteLog | undefined): void {
    if (this.#commitIds.has(commitId) || version <= (before?.state.version ?? 0)) {
      const what = `commit ${commitId} was accepted for ${prefix} as version ${version}, after version ${before?.state.version}`;
      this.#report('stale-remote-commit', what);
    }
    this.#commitIds.add(commitId);
  }

  #checkFence({ prefix, state }: RemoteLog, before: RemoteLog | undefined): void {
    const { key } = state.manifest!;
    const { version, leaderEpoch } = parseObjectKey(key)!;
    const isNext =
      before === undefined || (version > before.state.version && leaderEpoch >= before.leaderEpoch);
    if (isNext && key.startsWith(prefix)) return;
    const what = `${key} was committed for ${prefix} after version ${before?.state.version}, in epoch ${before?.leaderEpoch}`;
    this.#report('stale-remote-commit', what);
  }

  #checkRecords(log: RemoteLog): void {
    const { manifest, startOffset, endOffset } = log.state;
    const segments = this.#extentsOf(manifest!.key).filter(({ level }) => level === 0);
    let next = Math.min(startOffset, segments[0]?.baseOffset ?? Infinity);
    for (const segment of segments) {
      if (segment.baseOffset !== next)
        this.#report('remote-log-gap', `${segment.key} begins at ${segment.baseOffset} instead of ${next}`);
      next = segment.endOffset;
      this.#compare(segment, this.#historyOf(log));
    }
    if (Math.max(next, startOffset) !== endOffset)
      this.#report('remote-log-gap', `${manifest!.key} ends at ${next} instead of ${endOffset}`);
  }

  #compare({ key, sizeBytes }: Extent, history: TieredHistory | undefined): void {
    if (history === undefined || this.#comparedSegments.has(key)) return;
    this.#comparedSegments.add(key);
    const bytes = this.#read(key);
    if (bytes === undefined) return;
    for (const block of decodeObject(indexCodec, bytes.subarray(sizeBytes))) {
      const parts = [bytes.subarray(block.position, block.position + block.sizeBytes)];
      history.observed(key, { offset: block.baseOffset, parts, aborted: block.aborted });
    }
  }

  #keysOf(manifest: string | undefined): readonly string[] {
    return manifest === undefined ? [] : [manifest, ...this.#extentsOf(manifest).map(({ key }) => key)];
  }

  #extentsOf(key: string, isPage = false): readonly Extent[] {
    const known = this.#listed.get(key);
    if (known !== undefined) return known;
    const bytes = this.#read(key);
    if (bytes === undefined) return [];
    const direct = isPage ? decodeObject(pageCodec, bytes) : decodeObject(manifestCodec, bytes).extents;
    const all = direct.flatMap((each) => [each, ...(each.level > 0 ? this.#extentsOf(each.key, true) : [])]);
    this.#listed.set(key, all);
    return all;
  }

  #read(key: string): Uint8Array | undefined {
    const bytes = this.#bucket.get(key);
    if (bytes === undefined) this.#report('remote-object-missing', `${key} is listed, but not in the bucket`);
    return bytes;
  }
}
