// Metrics for each consumer group that this broker coordinates, with the names of kafka_exporter. Clients
// choose the group names, so the number of groups is limited and omitted groups are counted. The values are
// collected during the scrape. Commits have no extra cost.
//
// The lags come from the leaders of the partitions. Without a leader's response, a partition has no lag, and
// its topic has no sum.

import { setImmediate } from 'node:timers/promises';
import { isBrokerContext, type BrokerContext, type NodeContext } from '@tidemark/api';
import type { GroupSummary, ListedGroup } from '@tidemark/group';
import { escapeLabelValue, type PrometheusWriter } from './prometheus-writer.ts';

/** Yields to the event loop after this many partitions, so that a large page does not delay requests. */
const PARTITIONS_PER_YIELD = 500;

type GroupPosition = Parameters<BrokerContext['consumerLag']['each']>[0][number];

interface GroupRow {
  readonly labels: string;
  readonly value: number;
}

/** The rows of one scrape. */
class Shown {
  readonly offsets: GroupRow[] = [];
  readonly offsetSums: GroupRow[] = [];
  readonly lags: GroupRow[] = [];
  readonly lagSums: GroupRow[] = [];
  readonly upperBounds: GroupRow[] = [];
  readonly members: GroupRow[] = [];
  readonly states: GroupRow[] = [];
  /** Number of groups in each state, including omitted groups. */
  readonly byState = new Map<string, number>();
  groupsLeftOut = 0;
  partitionsLeftOut = 0;
  partitionsWithoutLag = 0;
}

export async function writeConsumerGroupMetrics(page: PrometheusWriter, context: NodeContext): Promise<void> {
  const shown = isBrokerContext(context) ? await collect(context) : new Shown();
  for (const [name, help, rows] of families(shown)) {
    if (rows.length >= PARTITIONS_PER_YIELD) await setImmediate();
    page.family(
      name,
      'gauge',
      help,
      rows.map(({ labels, value }) => `${name}{${labels}} ${value}`),
    );
  }
  for (const [name, help, value] of [
    [
      'tidemark_groups_left_out',
      'Number of groups of this coordinator that are omitted because of metrics.max.partitions.',
      shown.groupsLeftOut,
    ],
    [
      'tidemark_group_partitions_left_out',
      'Number of committed offsets of the omitted groups.',
      shown.partitionsLeftOut,
    ],
    [
      'tidemark_group_partitions_without_lag',
      'Number of committed offsets without a lag, because the leader of the partition has not reported it.',
      shown.partitionsWithoutLag,
    ],
  ] as const) {
    page.family(name, 'gauge', help, [`${name} ${value}`]);
  }
}

const families = (
  shown: Shown,
): readonly (readonly [name: string, help: string, rows: readonly GroupRow[]])[] => [
  [
    'kafka_consumergroup_current_offset',
    'Current Offset of a ConsumerGroup at Topic/Partition',
    shown.offsets,
  ],
  [
    'kafka_consumergroup_current_offset_sum',
    'Current Offset of a ConsumerGroup at Topic for all partitions',
    shown.offsetSums,
  ],
  [
    'kafka_consumergroup_lag',
    'Current Approximate Lag of a ConsumerGroup at Topic/Partition, in records that a consumer can get',
    shown.lags,
  ],
  [
    'kafka_consumergroup_lag_sum',
    'Current Approximate Lag of a ConsumerGroup at Topic for all partitions, if each has a lag',
    shown.lagSums,
  ],
  [
    'tidemark_group_lag_is_upper_bound',
    'The group has bindings or a filter, so its lag includes records that may not match. The value is always 1.',
    shown.upperBounds,
  ],
  [
    'tidemark_groups',
    'Number of groups that this broker coordinates, by state.',
    [...shown.byState].map(([state, value]) => ({ labels: `state="${state}"`, value })),
  ],
  ['kafka_consumergroup_members', 'Amount of members in a consumer group', shown.members],
  [
    'tidemark_group_state',
    'State of a group that this broker coordinates. The value is always 1.',
    shown.states,
  ],
];

async function collect(context: BrokerContext): Promise<Shown> {
  const shown = new Shown();
  const { groups, config } = context;
  let left = config.get('metrics.max.partitions');
  let sinceYield = 0;
  const pace = async (cost: number): Promise<void> => {
    sinceYield += cost;
    if (sinceYield < PARTITIONS_PER_YIELD) return;
    sinceYield = 0;
    await setImmediate();
  };
  const all: GroupSummary[] = [];
  for (const some of groups.listEach()) {
    for (const group of some) {
      all.push(group);
      shown.byState.set(group.state, (shown.byState.get(group.state) ?? 0) + 1);
    }
    await setImmediate();
  }
  const chosen: { readonly group: GroupSummary; readonly committed: readonly GroupPosition[] }[] = [];
  for (const group of inOrder(all, left)) {
    const cost = costOf(group);
    if (cost > left) {
      shown.groupsLeftOut += 1;
      shown.partitionsLeftOut += group.offsetCount;
      continue;
    }
    const fetched = groups.fetchOffsets(group.groupId, undefined);
    // The group's partition of __consumer_offsets has moved to another broker in the meantime.
    if (!fetched.ok) continue;
    left -= cost;
    const committed = fetched.offsets.flatMap(({ topic, partition, committed: at }) =>
      // Negative offsets stand for the start or the end of the partition.
      at === undefined || at.offset < 0 ? [] : [{ topic, partition, offset: at.offset }],
    );
    chosen.push({ group, committed });
    await pace(cost);
  }
  const lags = await context.consumerLag.each(chosen.flatMap(({ committed }) => committed));
  let next = 0;
  for (const { group, committed } of chosen) {
    const own = lags.slice(next, (next += committed.length));
    show(shown, group, committed, own, context.replicas.groupSelectors.isFiltered(group.groupId));
    await pace(costOf(group));
  }
  return shown;
}

const costOf = ({ offsetCount }: GroupSummary): number => offsetCount + 1;

function show(
  shown: Shown,
  { groupId, state, memberCount }: ListedGroup,
  committed: readonly GroupPosition[],
  lags: readonly (number | undefined)[],
  isFiltered: boolean,
): void {
  const group = `consumergroup="${escapeLabelValue(groupId)}"`;
  shown.members.push({ labels: group, value: memberCount });
  if (isFiltered) shown.upperBounds.push({ labels: group, value: 1 });
  shown.states.push({ labels: `${group},state="${state}"`, value: 1 });
  const sums = new Map<string, { offset: number; lag: number | undefined }>();
  for (const [at, { topic, partition, offset }] of committed.entries()) {
    const ofTopic = `${group},topic="${escapeLabelValue(topic)}"`;
    const labels = `${ofTopic},partition="${partition}"`;
    const lag = lags[at];
    shown.offsets.push({ labels, value: offset });
    if (lag === undefined) shown.partitionsWithoutLag += 1;
    else shown.lags.push({ labels, value: lag });
    const sum = sums.get(ofTopic) ?? { offset: 0, lag: 0 };
    sum.offset += offset;
    sum.lag = sum.lag === undefined || lag === undefined ? undefined : sum.lag + lag;
    sums.set(ofTopic, sum);
  }
  for (const [labels, { offset, lag }] of sums) {
    shown.offsetSums.push({ labels, value: offset });
    if (lag !== undefined) shown.lagSums.push({ labels, value: lag });
  }
}

/** Groups with members come first, so that unused groups do not displace active ones. */
function inOrder(groups: readonly GroupSummary[], limit: number): readonly GroupSummary[] {
  if (groups.reduce((sum, group) => sum + costOf(group), 0) <= limit) return groups;
  const byName = (a: GroupSummary, b: GroupSummary): number => (a.groupId < b.groupId ? -1 : 1);
  const isEmpty = ({ memberCount }: GroupSummary): number => (memberCount === 0 ? 1 : 0);
  return [...groups].sort((a, b) => isEmpty(a) - isEmpty(b) || byName(a, b));
}
