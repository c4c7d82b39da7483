// Rewords errors for the callers of the public API. The write path also serves Kafka's clients, and the
// gateway runs the Node client, so their errors name settings and options that such a caller does not have.
//
// A test reads the texts in the sources, and fails if one of them needs a rule here.

import { producerConfigs } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';

/** The patterns include neighboring words, so that they do not match the name of a topic or queue. */
const RULES: readonly (readonly [RegExp, string])[] = [
  // A broker splits a rejected batch until only the offending record is left.
  [/Send smaller batches( \(batch\.size\))?/g, 'Send a smaller record'],
  [/ with compression\.type=\w+, above/g, ', above'],
  [/max\.request\.size \(/g, 'the maximum size ('],
  [/buffer\.memory \(/g, "the broker's buffer for this client ("],
  [/; await ready\(\) between sends/g, '; send more slowly'],
  [/than transaction\.timeout\.ms \((\d+)\)/g, 'than $1 ms'],
  [/transaction\.timeout\.ms is/g, 'the timeout of the transaction is'],
  [/uses transactional\.id/g, 'uses the transactional ID'],
  [/Close this producer, and give each running producer its own [\w.]+/g, 'Try again'],
  [/(fewer records), or raise the setting/g, '$1'],
  [/Call \S+ again to find out; the next transaction does so, too/g, 'The last error was'],
  [/ \((sendTimeout|timeout)\)/g, ''],
  [/\(maxProcessing(Time|Ms)\)/g, '(start.max_processing_ms)'],
  [/\(maxBacklog of a queue\)/g, '(max_backlog of a queue)'],
  [/(only for|ago than|or raise) keepFinished/g, '$1 keep_finished'],
  [/(set|optional or) failParentOnFailure/g, '$1 fail_parent_on_failure'],
  [/addFlow: /g, ''],
  [/tidemark\.delay\.ms is/g, 'delay_ms is'],
  [/tidemark\.deliver\.at is/g, 'deliver_at_ms is'],
];

export function inCallerTerms(text: string): string {
  const reworded = RULES.reduce((each, [pattern, replacement]) => each.replace(pattern, replacement), text);
  // The Node client names the setting for a time limit in parentheses after the value.
  return reworded.replace(/(?<= ms) \(([a-z.]+)\)/g, (whole, name: string) =>
    name in producerConfigs.specs ? '' : whole,
  );
}

/** Returns the error itself if it needs no other words. */
export function callerError(error: TidemarkError): TidemarkError {
  const text = inCallerTerms(error.detail);
  return text === error.detail ? error : new TidemarkError(error.error, text, { cause: error });
}
