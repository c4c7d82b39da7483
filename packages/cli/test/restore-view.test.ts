// The report of the restore of a whole cluster.
import { expect } from 'chai';
import type { BackedUpTopic, RestoredCluster } from '@tidemark/client/admin';
import { renderRestore } from '../src/commands/topic/restore-view.ts';
import { clusterReport } from '../src/commands/topic/restored-cluster-view.ts';
import type { OutputFormat } from '../src/output/report.ts';

const TAKEN_MS = Date.UTC(2030, 0, 1);

/** The queues with an even number are tiered, and uploaded that many seconds after the backup. */
function topicsOfQueue(number: number): BackedUpTopic[] {
  const [queue, hasRecords] = [`queue-${number}`, number % 2 === 0];
  const partition = {
    partition: 0,
    startOffset: 0,
    endOffset: 5,
    sizeBytes: 1_024,
    maxTimestampMs: TAKEN_MS,
    writtenMs: TAKEN_MS + number * 1_000,
    notUploadedOffsets: 1,
    unreadableOffsets: 0,
    expiredOffsets: 0,
    damage: '',
  };
  const partitions = hasRecords ? [partition] : [];
  return ['', '-dead', '-job-events'].map((suffix) => ({
    topic: queue + suffix,
    queue,
    hasRecords,
    lostOffsets: 0,
    partitions,
  }));
}

function render(format: OutputFormat): string {
  const restored: RestoredCluster = {
    result: 'restored',
    backup: 'b',
    takenMs: TAKEN_MS,
    contents: {
      users: 1,
      acls: 2,
      quotas: 0,
      namespaces: 0,
      bindings: 0,
      queues: 500,
      groupOffsets: 3,
      scheduledRecords: 4,
      recurringRecords: 5,
    },
    topics: Array.from({ length: 500 }, (_, at) => topicsOfQueue(499 - at)).flat(),
    deletedTopics: [],
    warnings: [],
  };
  const cluster = clusterReport(restored, TAKEN_MS + 3_720_000);
  return renderRestore(
    format,
    { sourceCluster: 'shop', dryRun: false, cluster, note: undefined, topics: [] },
    { isSelection: false, detach: false, takeOver: false },
  );
}

describe('the report of a restored cluster with 500 queues', () => {
  it('fits on a page, and begins with the oldest uploads', () => {
    const report = render('table');
    expect(report.split('\n').length).to.be.below(55);
    expect(report)
      .to.match(/users +2030-01-01T00:00:00Z +1h 02m +1 user, 2 ACLs, 0 quotas\n/)
      .and.match(/NOT-UPLOADED\nqueue queue-0 +2030-01-01T00:00:00Z +1h 02m +3 KiB +3\n/)
      .and.include('... and 230 more; -o wide shows all.')
      .and.include('tidemark restore --from-cluster=shop --take-over');
  });

  it('names all of them in the other formats', () => {
    expect(render('wide').match(/queue-\d+/g)).to.have.length(500);
    const { cluster } = JSON.parse(render('json')) as { cluster: ReturnType<typeof clusterReport> };
    expect(cluster.ageMs).to.equal(3_720_000);
    expect(cluster.records[1]).to.include({ name: 'queue-2', ageMs: 3_718_000 });
    expect(cluster.withoutRecords.queues).to.have.length(250);
  });
});
