// The committed log, as reported by the first replica that committed each entry. All other replicas must
// match it.

import { type Term } from '@tidemark/core';
import { type LogChainLink } from './log-history.ts';

export class CommittedLog {
  readonly #byEnd = new Map<number, LogChainLink>();
  /** The last entry committed by the leader of each term, in ascending order of terms. */
  readonly #byTerm: { readonly term: Term; link: LogChainLink }[] = [];
  tip: LogChainLink;

  constructor(origin: LogChainLink) {
    this.tip = origin;
    this.#byEnd.set(origin.endOffset, origin);
  }

  at(endOffset: number): LogChainLink | undefined {
    return this.#byEnd.get(endOffset);
  }

  /** The next entry was committed in `term`. */
  push(link: LogChainLink, term: Term): void {
    this.tip = link;
    this.#byEnd.set(link.endOffset, link);
    const last = this.#byTerm.at(-1);
    if (last !== undefined && last.term >= term) last.link = link;
    else this.#byTerm.push({ term, link });
  }

  /** The last entry that was committed before `term`. */
  before(term: Term): LogChainLink | undefined {
    return this.#byTerm.findLast((committed) => committed.term < term)?.link;
  }
}
