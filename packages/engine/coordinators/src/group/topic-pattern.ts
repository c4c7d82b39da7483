// Compiles the topic pattern of a consumer (RE2, as in Kafka). Contract: a pattern is rejected before
// compiling it could block the event loop for more than a fraction of a second.

import { failure, type Failure } from '@tidemark/core';
import { RE2JS, RE2JSException, RE2Set } from 're2js';

/**
 * Maximum number of characters, classes and operators in a pattern after its counted repetitions are
 * expanded. A pattern without repetitions fits even if it is the longest string that the protocol allows.
 */
const MAX_ELEMENTS = 32_768;
/**
 * Maximum number of Unicode classes and non-ASCII characters in a pattern, because parsing each can take
 * milliseconds. Topic names are ASCII, so patterns rarely need them.
 */
const MAX_UNICODE_ELEMENTS = 50;

const COUNT = /\{(\d+)(?:,(\d*))?\}/g;
const UNICODE_ELEMENT = /\\[pP]|\\x\{|[^\0-\x7f]/gu;

/** A node of the tree that `RE2Set` parses. The copies of a repeated part are the same object. */
interface ParsedNode {
  readonly subs: readonly ParsedNode[];
  readonly runes: ArrayLike<number> | null;
  readonly op: number;
}

/** `ParsedNode.op` of a sequence of characters. */
const LITERAL = 2;

/** Errors: INVALID_REGULAR_EXPRESSION. */
export function compileTopicPattern(pattern: string): RE2JS | Failure {
  const invalid = (why: string): Failure =>
    failure('INVALID_REGULAR_EXPRESSION', `The topic pattern ${pattern.slice(0, 100)} ${why}.`);
  if ((pattern.match(UNICODE_ELEMENT)?.length ?? 0) > MAX_UNICODE_ELEMENTS) {
    return invalid(
      `has more than ${MAX_UNICODE_ELEMENTS} Unicode classes and characters. Topic names have only ASCII characters`,
    );
  }
  try {
    if (!repeatsTooMuch(pattern)) return RE2JS.compile(pattern);
    return invalid(
      `has more than ${MAX_ELEMENTS} elements when its repetitions are written out. Use * or + instead of large counts`,
    );
  } catch (error) {
    if (error instanceof RE2JSException) return invalid(`is not valid: ${error.message}`);
    throw error;
  }
}

function repeatsTooMuch(pattern: string): boolean {
  // Add up the repetition counts before parsing, because the parser itself creates a node for each
  // repetition.
  let repetitions = 0;
  for (const [, least, most] of pattern.matchAll(COUNT))
    repetitions += Math.max(Number(least), Number(most || 0));
  if (repetitions === 0 || repetitions > MAX_ELEMENTS) return repetitions > 0;
  const parsed = new RE2Set();
  parsed.add(pattern);
  const open = [...(parsed.regexps as ParsedNode[])];
  let elements = 0;
  for (let node = open.pop(); node !== undefined && elements <= MAX_ELEMENTS; node = open.pop()) {
    elements += node.op === LITERAL ? node.runes!.length : 1;
    for (const sub of node.subs) open.push(sub);
  }
  return elements > MAX_ELEMENTS;
}
