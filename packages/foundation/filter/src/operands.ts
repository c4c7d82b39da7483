// The operands of conditions. Literals have a type. A header has none: it is read as the type of the operand
// that it is compared with.

import type { SearchTerm } from '@tidemark/record';
import { applyArithmeticOperator, textToNumber, type Numeric } from './numbers.ts';
import { textToBoolean, type TextView } from './text-view.ts';
import { FALSE, TRUE, type Predicate } from './three-valued-logic.ts';

interface HeaderOperand {
  readonly kind: 'header';
  readonly text: TextView;
  /**
   * The term of every record whose value equals `value`. Undefined if records without the header can have
   * this value, too.
   */
  readonly termOf?: (value: Uint8Array) => SearchTerm | undefined;
  /** Set if the name is in double quotes, as text is in other languages. */
  readonly quotedName?: string | undefined;
}

export type Operand =
  | HeaderOperand
  | { readonly kind: 'text'; readonly text: TextView }
  | { readonly kind: 'number'; readonly value: () => Numeric; readonly literal?: Numeric }
  | { readonly kind: 'boolean'; readonly test: Predicate }
  | { readonly kind: 'condition'; readonly test: Predicate };

/** For error messages. */
export const operandNames = {
  header: 'a header',
  text: 'text',
  number: 'a number',
  boolean: 'TRUE or FALSE',
  condition: 'a condition',
} as const satisfies Record<Operand['kind'], string>;

/** What is wrong with the operands of an operator, as a sentence without its period. */
export type OperandError = string;

export function numberLiteral(literal: Numeric): Operand {
  return { kind: 'number', value: () => literal, literal };
}

export function booleanLiteral(value: boolean): Operand {
  return { kind: 'boolean', test: () => (value ? TRUE : FALSE) };
}

/** A header is a condition if its value is `true` or `false`; otherwise it is unknown. */
export function asPredicate(operand: Operand): Predicate | OperandError {
  switch (operand.kind) {
    case 'condition':
    case 'boolean':
      return operand.test;
    case 'header':
      return () => textToBoolean(operand.text);
    case 'text':
    case 'number':
      return `Expected a condition, not ${operandNames[operand.kind]}. Compare it, for example with =`;
  }
}

/** Undefined for operands that cannot be numbers. */
export function asNumber(operand: Operand): (() => Numeric) | undefined {
  if (operand.kind === 'number') return operand.value;
  return operand.kind === 'header' ? () => textToNumber(operand.text) : undefined;
}

/** An operand with a sign in front of it is a number. */
export function compileUnarySign(sign: '+' | '-', operand: Operand): Operand | OperandError {
  const value = asNumber(operand);
  if (value === undefined) return `${sign} needs a number or a header, not ${operandNames[operand.kind]}`;
  if (sign === '+') return operand.kind === 'number' ? operand : { kind: 'number', value };
  if (operand.kind === 'number' && operand.literal !== undefined) return numberLiteral(-operand.literal);
  return { kind: 'number', value: () => -value() };
}

export function compileArithmetic(operator: string, left: Operand, right: Operand): Operand | OperandError {
  const a = asNumber(left);
  const b = asNumber(right);
  if (a !== undefined && b !== undefined) {
    return { kind: 'number', value: () => applyArithmeticOperator(operator, a(), b()) };
  }
  const wrong = a === undefined ? left : right;
  return `${operator} needs numbers or headers, not ${operandNames[wrong.kind]}`;
}

export function compileIsNull(operand: Operand): Predicate | OperandError {
  if (operand.kind === 'header') return () => (operand.text.length < 0 ? TRUE : FALSE);
  if (operand.kind === 'number') return () => (Number.isNaN(operand.value()) ? TRUE : FALSE);
  return `IS NULL needs a header, not ${operandNames[operand.kind]}`;
}
