// One record: its path from the producer to each group, and its content.

import type { Payload } from '@tidemark/console';
import { apiEvents, downloadUrl, useQuery, type Input } from '../../api.ts';
import { ErrorNotice, Loaded } from '../../components/feedback.tsx';
import { Page, Section } from '../../components/layout.tsx';
import { HeaderTable, PayloadText, PayloadView } from '../../components/payload.tsx';
import { Command, recordHref, Time } from '../../components/values.tsx';
import { indentJson, inspectPayload } from '../../payload-text.ts';
import { href, hrefWith, parameter } from '../../router.ts';
import { jobHref } from '../jobs/job-state.tsx';
import { RecordPath } from './record-path.tsx';
import { SendCopy } from './send-record.tsx';

export function RecordPage() {
  const address = {
    topic: parameter('topic') ?? '',
    partition: Number(parameter('partition')),
    offset: parameter('offset') ?? '',
  };
  const { topic, partition, offset } = address;
  const id = `${topic}:${partition}:${offset}`;
  const record = useQuery('record', address, Infinity);
  const formats = useQuery('records/formats', {}, Infinity).data?.formats ?? [];
  const origin = record.data?.deadLetterOf;
  // A copy in the dead-letter topic would reach no worker, and one in a bound topic would reach the other
  // queues again.
  const copyTarget = origin === undefined ? address.topic : '';
  return (
    <Page
      title={id}
      parent={{ title: topic, href: href('topic', { name: topic, tab: 'records' }) }}
      description={
        <>
          Partition {partition}, offset {offset}
          {record.data && (
            <>
              {' '}
              · <Time ms={record.data.timestampMs} isExact />
            </>
          )}
          {origin && (
            <>
              {' '}
              · dead letter of{' '}
              <a href={recordHref(origin)}>
                {origin.topic}:{origin.partition}:{origin.offset}
              </a>
            </>
          )}
        </>
      }
      actions={
        <>
          <button type="button" onClick={() => apiEvents.dispatchEvent(new Event('changed'))}>
            Refresh
          </button>
          <a class="button" href={href('topic', { name: topic, tab: 'records', partition, offset })}>
            Browse from here
          </a>
          {record.data?.job && (
            <a class="button" href={jobHref(record.data.job.queue, record.data.job.id)}>
              Open the job
            </a>
          )}
          {record.data && <SendCopy address={address} topic={copyTarget} />}
        </>
      }
    >
      <Loaded query={record}>
        {(content) => (
          <>
            <Section title="Content">
              <div class="record-content">
                <Part
                  label="Value"
                  input={{ ...address, part: 'value' }}
                  payload={content.value}
                  formats={formats}
                />
                <div class="stack">
                  <Part
                    label="Key"
                    input={{ ...address, part: 'key' }}
                    payload={content.key}
                    formats={formats}
                  />
                  <HeaderTable headers={content.headers} headerCount={content.headerCount} />
                </div>
              </div>
            </Section>
            <Section title="Path" description="From the producer to each group that you may see.">
              <RecordPath address={address} />
              <Command args={['message', 'trace', id]} />
            </Section>
          </>
        )}
      </Loaded>
    </Page>
  );
}

interface PartProps {
  label: string;
  input: Input<'record/download'>;
  payload: Payload;
  formats: readonly Input<'record/decoded'>['format'][];
}

function Part({ label, input, payload, formats }: PartProps) {
  const name = `${input.part}Format`;
  const hasSchema = payload !== null && inspectPayload(payload).schemaId !== undefined;
  return (
    <PayloadView
      label={label}
      payload={payload}
      downloadHref={downloadUrl('record/download', input)}
      views={Object.fromEntries(
        (hasSchema ? formats : []).map((format) => [format, () => <Decoded input={{ ...input, format }} />]),
      )}
      selection={[parameter(name), (view) => location.replace(hrefWith({ [name]: view }))]}
    />
  );
}

function Decoded({ input }: { input: Input<'record/decoded'> }) {
  return (
    <Loaded query={useQuery('record/decoded', input, Infinity)}>
      {(decoded) =>
        'failure' in decoded ? (
          <ErrorNotice
            title={`The ${input.part} cannot be decoded as ${input.format}`}
            error={{ code: '', message: decoded.failure }}
          />
        ) : (
          <>
            <PayloadText text={indentJson(decoded.json)} />
            {decoded.isCut && <small>This is only the beginning. The download has all bytes.</small>}
          </>
        )
      }
    </Loaded>
  );
}
