// Comparisons. The types are checked when the filter is parsed. What can never match, such as a number
// compared with text, is rejected.

import type { SearchTerm } from '@tidemark/record';
import type { LikePattern } from './like-pattern.ts';
import { textToNumber, type Numeric } from './numbers.ts';
import { asNumber, operandNames, asPredicate, type Operand, type OperandError } from './operands.ts';
import { compareText, type TextView } from './text-view.ts';
import { FALSE, TRUE, UNKNOWN, withTerms, type Predicate, type TruthValue } from './three-valued-logic.ts';
import { excerpt } from './tokens.ts';

/** The left value is smaller, equal or larger, or one of them is unknown. */
type Order = 0 | 1 | 2 | 3;
const SMALLER = 0;
const EQUAL = 1;
const LARGER = 2;
const INCOMPARABLE = 3;

/** The result of each operator, by `Order`. */
const outcomes = {
  '=': [FALSE, TRUE, FALSE, UNKNOWN],
  '<>': [TRUE, FALSE, TRUE, UNKNOWN],
  '<': [TRUE, FALSE, FALSE, UNKNOWN],
  '<=': [TRUE, TRUE, FALSE, UNKNOWN],
  '>': [FALSE, FALSE, TRUE, UNKNOWN],
  '>=': [FALSE, TRUE, TRUE, UNKNOWN],
} as const satisfies Record<string, readonly [TruthValue, TruthValue, TruthValue, TruthValue]>;

export type ComparisonOperator = keyof typeof outcomes;

export function isComparison(symbol: string): symbol is ComparisonOperator {
  return Object.hasOwn(outcomes, symbol);
}

export function compileComparison(
  operator: ComparisonOperator,
  left: Operand,
  right: Operand,
): Predicate | OperandError {
  if (right.kind === 'header' && right.quotedName !== undefined) {
    const name = excerpt(right.quotedName);
    return `"${name}" in double quotes is a header. Write '${name}' for text, or ("${name}") to compare with the header`;
  }
  const order = orderOf(operator, left, right);
  if (typeof order === 'string') return order;
  const outcome = outcomes[operator];
  const test = (): TruthValue => outcome[order()];
  return operator === '=' ? withTerms(test, [...termsOf(left, right), ...termsOf(right, left)]) : test;
}

/**
 * Returns the search term that an index can use to find the records whose `header` equals the literal `text`.
 * Other kinds of operands yield no term.
 */
function termsOf(header: Operand, text: Operand): readonly SearchTerm[] {
  if (header.kind !== 'header' || text.kind !== 'text') return [];
  const term = header.termOf?.(text.text.bytes);
  return term === undefined ? [] : [term];
}

function orderOf(operator: ComparisonOperator, left: Operand, right: Operand): (() => Order) | OperandError {
  if (left.kind === 'condition' || right.kind === 'condition') {
    return 'A condition cannot be compared. Combine conditions with AND, OR and NOT';
  }
  if (left.kind === 'boolean' || right.kind === 'boolean') return orderOfBooleans(operator, left, right);
  if (left.kind === 'number' || right.kind === 'number') {
    const a = asNumber(left);
    const b = asNumber(right);
    if (a === undefined || b === undefined)
      return 'A number cannot be compared with text. Remove the single quotes';
    return () => orderOfNumbers(a(), b());
  }
  const a = left.text;
  const b = right.text;
  if (left.kind === 'text' || right.kind === 'text') return () => orderOfTexts(a, b);
  return () => orderOfHeaders(a, b);
}

function orderOfBooleans(
  operator: ComparisonOperator,
  left: Operand,
  right: Operand,
): (() => Order) | OperandError {
  const a = left.kind === 'text' ? 'text' : asPredicate(left);
  const b = right.kind === 'text' ? 'text' : asPredicate(right);
  if (typeof a === 'string' || typeof b === 'string') {
    return 'TRUE and FALSE can only be compared with a header';
  }
  if (operator !== '=' && operator !== '<>') return 'TRUE and FALSE can only be compared with = and <>';
  return () => {
    const first = a();
    const second = b();
    if (first === UNKNOWN || second === UNKNOWN) return INCOMPARABLE;
    return first === second ? EQUAL : SMALLER;
  };
}

function orderOfNumbers(a: Numeric, b: Numeric): Order {
  if (a < b) return SMALLER;
  if (a > b) return LARGER;
  // This comparison is false if `a` or `b` is NaN, which stands for an unknown value.
  return a >= b ? EQUAL : INCOMPARABLE;
}

function orderOfTexts(a: TextView, b: TextView): Order {
  return a.length < 0 || b.length < 0 ? INCOMPARABLE : ((compareText(a, b) + 1) as Order);
}

/** Two headers are compared as numbers if both are numbers, and as text otherwise. */
function orderOfHeaders(a: TextView, b: TextView): Order {
  const order = orderOfNumbers(textToNumber(a), textToNumber(b));
  return order === INCOMPARABLE ? orderOfTexts(a, b) : order;
}

/** Compiles `operand IN (members)`. All members must be literals. */
export function compileIn(operand: Operand, members: readonly Operand[]): Predicate | OperandError {
  const numbers = members.flatMap((member) => (member.kind === 'number' ? [member.value()] : []));
  const texts = members.flatMap((member) => (member.kind === 'text' ? [member.text] : []));
  if (numbers.length > 0 && texts.length > 0) return 'IN needs either texts or numbers, not both';
  if (texts.length > 0) {
    if (operand.kind !== 'header')
      return `IN with texts needs a header on its left, not ${operandNames[operand.kind]}`;
    return membership(texts, () => operand.text, orderOfTexts);
  }
  const value = asNumber(operand);
  if (value === undefined)
    return `IN with numbers needs a header on its left, not ${operandNames[operand.kind]}`;
  return membership(numbers, value, orderOfNumbers);
}

/** Binary search, so that long lists cost little. */
function membership<T>(members: readonly T[], value: () => T, order: (a: T, b: T) => Order): Predicate {
  const sorted = members.toSorted((a, b) => order(a, b) - EQUAL);
  return () => {
    const wanted = value();
    let from = 0;
    let to = sorted.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      const found = order(sorted[middle]!, wanted);
      if (found === EQUAL) return TRUE;
      if (found === INCOMPARABLE) return UNKNOWN;
      if (found === SMALLER) from = middle + 1;
      else to = middle;
    }
    return FALSE;
  };
}

export function compileLike(operand: Operand, pattern: LikePattern): Predicate | OperandError {
  if (operand.kind !== 'header')
    return `Patterns need a header on their left, not ${operandNames[operand.kind]}`;
  const { text } = operand;
  return () => (text.length < 0 ? UNKNOWN : pattern.matches(text) ? TRUE : FALSE);
}
