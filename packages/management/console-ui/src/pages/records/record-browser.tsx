// The records of a topic: one page, the matches of a search, or the newest ones as they arrive.

import { useEffect, useState } from 'preact/hooks';
import { apiEvents, get, type Input } from '../../api.ts';
import { Empty, ErrorNotice, Loaded } from '../../components/feedback.tsx';
import { Command } from '../../components/values.tsx';
import { counted } from '../../format.ts';
import { hrefWith, parameter } from '../../router.ts';
import { BrowseControls, browseInput, NEWEST } from './browse-controls.tsx';
import { RecordTable } from './record-table.tsx';
import { ScanProgress } from './scan-progress.tsx';
import { useFollow, type RecordList } from './use-follow.ts';
import { useScan, type ScanStep } from './use-scan.ts';

/** A search ends its page after this many matches. */
const PAGE_MATCHES = 50;

export function RecordBrowser({ topic }: { topic: string }) {
  const [reloads, setReloads] = useState(0);
  const input = browseInput(topic);
  return (
    <>
      <BrowseControls onReload={() => setReloads(reloads + 1)} />
      <Records key={JSON.stringify([input, reloads])} input={input} />
    </>
  );
}

function readUntil(wantedRecords: number, input: Input<'records'>): ScanStep<RecordList> {
  const { direction = 'older' } = input;
  return async (before, signal) => {
    const page = await get(
      'records',
      { ...input, cursor: before?.[direction].cursor ?? input.cursor },
      signal,
    );
    const data =
      before === undefined
        ? page
        : {
            ...before,
            [direction]: page[direction],
            records:
              direction === 'older'
                ? [...before.records, ...page.records]
                : [...page.records, ...before.records],
            scannedOffsets: before.scannedOffsets + page.scannedOffsets,
            unreadable: page.unreadable,
          };
    return {
      data,
      continues:
        data.records.length < wantedRecords && page[direction].offsetCount > 0 && page.scannedOffsets > 0,
    };
  };
}

function Records({ input }: { input: Input<'records'> }) {
  const { topic, direction = 'older' } = input;
  const isSearch = parameter('q') !== undefined;
  const isNewest = Object.keys(NEWEST).every((name) => parameter(name) === undefined);
  const hasStart = (input.offset ?? input.timestampMs) !== undefined;
  const isFollowing = isNewest && parameter('follow') !== undefined;
  const scan = useScan(readUntil(isSearch ? PAGE_MATCHES : 1, input));
  const followError = useFollow(input, scan, isFollowing && !scan.isRunning);
  useEffect(() => {
    apiEvents.addEventListener('changed', scan.restart);
    return () => apiEvents.removeEventListener('changed', scan.restart);
  }, []);
  return (
    <Loaded query={{ data: scan.data, error: followError ?? scan.error }}>
      {(list) => {
        const { records, unreadable, scannedOffsets } = list;
        const remaining = list[direction].offsetCount;
        return (
          <>
            <div class="heading">
              {isSearch ? (
                <ScanProgress
                  scan={scan}
                  matches={records.length}
                  searched={scannedOffsets}
                  remaining={remaining}
                  unit="offset"
                  canResume={records.length < PAGE_MATCHES}
                />
              ) : (
                <span class="muted">
                  {counted(records.length, 'record')}, {hasStart ? 'oldest' : 'newest'} first
                </span>
              )}
              <div class="row">
                {!isNewest && (
                  <a class="button small" href={hrefWith({ ...NEWEST, follow: undefined })}>
                    Newest
                  </a>
                )}
                <PageButton label="Newer" direction="newer" list={list} />
                <PageButton label="Older" direction="older" list={list} />
                <button
                  type="button"
                  class="small"
                  aria-pressed={isFollowing}
                  onClick={() =>
                    location.replace(hrefWith({ ...NEWEST, follow: isFollowing ? undefined : true }))
                  }
                >
                  Follow live
                </button>
              </div>
            </div>
            {list.hasGaps && (
              <p class="muted">
                Records have arrived faster than they can be shown, so this list leaves some out.
              </p>
            )}
            {unreadable.length > 0 && (
              <ErrorNotice
                title={`The records of ${counted(unreadable.length, 'partition')} are missing: ${unreadable.map(({ partition }) => partition).join(', ')}`}
                error={unreadable[0]!.error}
              />
            )}
            <RecordTable
              rows={hasStart ? records.toReversed() : records}
              empty={
                unreadable.length === 0 &&
                remaining === 0 && <NoRecords topic={topic} isSearch={isSearch} isNewest={isNewest} />
              }
            />
          </>
        );
      }}
    </Loaded>
  );
}

function PageButton({
  label,
  direction,
  list,
}: {
  label: string;
  direction: 'older' | 'newer';
  list: RecordList;
}) {
  const { cursor, offsetCount } = list[direction];
  return (
    <button
      type="button"
      class="small"
      disabled={offsetCount === 0 || list.isTrimmed === true}
      onClick={() => location.assign(hrefWith({ direction, cursor, follow: undefined }))}
    >
      {label}
    </button>
  );
}

function NoRecords({ topic, isSearch, isNewest }: { topic: string; isSearch: boolean; isNewest: boolean }) {
  if (isSearch)
    return (
      <Empty title="No record matches">
        <p>A search is case-sensitive and compares the stored bytes.</p>
      </Empty>
    );
  if (!isNewest) return <Empty title="No records from this position on" />;
  return (
    <Empty title="No records">
      <p>None was written yet, or all were deleted. Delayed records appear when they are due.</p>
      <Command args={['produce', topic]} stdin="hello" />
    </Empty>
  );
}
