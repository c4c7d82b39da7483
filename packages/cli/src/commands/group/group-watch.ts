// Implements `tidemark group describe --watch`: shows a group repeatedly until Ctrl-C, with the changes since
// the last update. On a terminal, each update redraws the screen. In a file or pipe, each update and each
// change is a line. `-o json` and `jsonl` print one document per line. If the coordinator moves or does not
// respond, this is reported as a change, and the command continues.
import type { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { fetchGroupStatus, GroupWatch, type GroupObservation, type GroupRates } from '@tidemark/operations';
import { terminalSize, type CommandContext } from '../../command-context.ts';
import { formatCount } from '../../output/quantity.ts';
import { renderDocument } from '../../output/report.ts';
import { isTerminalTable, formatTimeOfDay, watch } from '../watch.ts';
import { explainGroup, groupView, memberTable } from './group-view.ts';
import { lagText } from './lag-text.ts';

export async function watchGroups(
  context: CommandContext,
  admin: Admin,
  groupIds: readonly string[],
  intervalMs: number,
): Promise<void> {
  const groups = new Map(groupIds.map((groupId) => [groupId, new GroupWatch()]));
  await watch(context, intervalMs, async () => {
    const texts: string[] = [];
    for (const [groupId, group] of groups) texts.push(await observationText(context, admin, groupId, group));
    return texts.join(isTerminalTable(context) ? '\n' : '');
  });
}

async function observationText(
  context: CommandContext,
  admin: Admin,
  groupId: string,
  watch: GroupWatch,
): Promise<string> {
  const wasSeen = watch.isBegun;
  const observation = await fetchGroupStatus(admin, groupId).then(
    (group) => watch.seen(group, Date.now()),
    (error: unknown) => {
      const reported = error instanceof TidemarkError ? watch.unanswered(error, Date.now()) : undefined;
      if (reported === undefined) throw error;
      return reported;
    },
  );
  if (isTerminalTable(context))
    return groupWatchScreen(
      observation,
      watch.remembered,
      context.output === 'wide',
      terminalSize(context.io).height,
    );
  const { output } = context;
  if (output === undefined)
    return wasSeen
      ? groupWatchLines(observation)
      : `${groupView(observation.group, false, observation.atMs).join('\n')}\n${groupWatchLines(observation)}`;
  if (output === 'table' || output === 'wide') {
    return `--- ${formatTimeOfDay(observation.atMs)} UTC\n${groupWatchScreen(observation, watch.remembered, output === 'wide', undefined)}\n`;
  }
  // Print one document per line, so that the output can be processed as a stream.
  const format = output === 'json' ? 'jsonl' : output;
  return `${format === 'yaml' ? '---\n' : ''}${renderDocument(format, documentOf(observation), () => [])}`;
}

function documentOf({ atMs, group, rates, changes }: GroupObservation): object {
  return { at: new Date(atMs).toISOString(), ...group, ...(rates ?? {}), changes };
}

/**
 * Fits the output into `rows` lines. If necessary, shows only the partitions with the largest lag and the
 * number of the others.
 */
export function groupWatchScreen(
  { atMs, group, rates }: GroupObservation,
  remembered: readonly { readonly atMs: number; readonly text: string }[],
  wide: boolean,
  rows: number | undefined,
): string {
  const memberRows = memberTable(explainGroup(group).members);
  const changes =
    remembered.length === 0
      ? ''
      : `Changes:\n${remembered.map((each) => `  ${formatTimeOfDay(each.atMs)}  ${each.text}\n`).join('')}`;
  const [head = ''] = groupView(group, wide, atMs);
  const around = lines(head) + lines(memberRows) + lines(changes) + BLANK_LINES;
  const freeLines = rows === undefined ? Infinity : Math.max(LEAST_PARTITIONS, rows - around);
  const isCut = group.partitions.length > freeLines;
  const shown = isCut
    ? [...group.partitions].sort((one, other) => other.lag - one.lag).slice(0, freeLines - 1)
    : group.partitions;
  const [, table = ''] = groupView({ ...group, partitions: shown }, wide, atMs);
  const more = isCut ? `${group.partitions.length - shown.length} more with an equal or smaller lag\n` : '';
  const speed = rates === undefined ? '' : `SPEED        ${speedText(rates)}\n`;
  return [`${head}${speed}`, memberRows, `${table}${more}`, changes].filter((text) => text !== '').join('\n');
}

const LEAST_PARTITIONS = 5;
/** Empty lines between the parts and at the end, the table's header, and the line with the rates. */
const BLANK_LINES = 6;
const lines = (text: string): number => text.split('\n').length - 1;

const speedText = ({ readPerSecond, writtenPerSecond }: GroupRates): string =>
  `reads ${rate(readPerSecond)}, written ${rate(writtenPerSecond)}`;
const rate = (perSecond: number): string =>
  `${perSecond < 10 ? perSecond.toFixed(1) : formatCount(perSecond)}/s`;

/** One line for the update and one for each change. */
export function groupWatchLines({ atMs, group, rates, changes }: GroupObservation): string {
  const time = formatTimeOfDay(atMs);
  const speed = rates === undefined ? '' : `  ${speedText(rates)}`;
  const { length } = group.members;
  const line = `${time}  ${group.groupId}  ${group.state}  generation ${group.generation}  ${length} ${length === 1 ? 'member' : 'members'}  lag ${lagText(group.totalLag, group.isFiltered)}${speed}\n`;
  return `${changes.map(({ text }) => `${time}  ${group.groupId}  ${text}\n`).join('')}${line}`;
}
