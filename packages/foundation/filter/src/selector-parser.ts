// Parses selectors with the grammar of JMS and the operators of RocketMQ's SQL92 filters, by recursive
// descent:
//
//   condition  = and { OR and }
//   and        = not { AND not }
//   not        = NOT not | comparison
//   comparison = sum [ operator sum | IS [ NOT ] NULL | [ NOT ] predicate ]
//   predicate  = IN list | BETWEEN sum AND sum | LIKE text [ ESCAPE text ] | ( CONTAINS | STARTSWITH | ENDSWITH ) text
//   sum        = product { ( + | - ) product }
//   product    = signed { ( * | / | % ) signed }
//   signed     = ( + | - ) signed | literal | header | "(" condition ")"

import {
  compileComparison,
  isComparison,
  compileIn,
  compileLike,
  type ComparisonOperator,
} from './comparison.ts';
import {
  parseLikePattern,
  MAX_PATTERN_BYTES,
  patternBytes,
  substringOperators,
  LikePattern,
} from './like-pattern.ts';
import {
  booleanLiteral,
  compileArithmetic,
  compileIsNull,
  numberLiteral,
  compileUnarySign,
  asPredicate,
  type Operand,
  type OperandError,
} from './operands.ts';
import type { RecordFields } from './record-fields.ts';
import { recordOperand } from './record-operand.ts';
import { textView } from './text-view.ts';
import { and, not, or, UNKNOWN, type Predicate } from './three-valued-logic.ts';
import type { TokenReader } from './token-reader.ts';
import type { Token } from './tokens.ts';

/** Stands for a part that was rejected. The filter is rejected, too, so it is never evaluated. */
const REJECTED = { kind: 'condition', test: () => UNKNOWN } as const satisfies Operand;

export class SelectorParser {
  readonly #tokens: TokenReader;
  readonly #fields: RecordFields;

  constructor(tokens: TokenReader, fields: RecordFields) {
    this.#tokens = tokens;
    this.#fields = fields;
  }

  /** The result is valid if `tokens.problem` is undefined. */
  parse(): Predicate {
    const test = this.#test(() => this.#condition());
    if (this.#tokens.token.kind !== 'end') this.#tokens.rejectToken('AND, OR or the end');
    return test;
  }

  #condition(): Operand {
    return this.#joined('OR', or, () => this.#joined('AND', and, () => this.#not()));
  }

  #joined(keyword: string, join: (tests: readonly Predicate[]) => Predicate, part: () => Operand): Operand {
    const { at } = this.#tokens.token;
    const first = part();
    if (!this.#tokens.isNext('keyword', keyword)) return first;
    const tests = [this.#accepted(asPredicate(first), at)];
    while (this.#tokens.takes('keyword', keyword)) tests.push(this.#test(part));
    return { kind: 'condition', test: join(tests) };
  }

  #not(): Operand {
    if (!this.#tokens.takes('keyword', 'NOT')) return this.#comparison();
    return condition(not(this.#test(() => this.#tokens.nested(() => this.#not(), REJECTED))));
  }

  /** Parses a part that must be a condition. */
  #test(part: () => Operand): Predicate {
    const { at } = this.#tokens.token;
    return this.#accepted(asPredicate(part()), at);
  }

  #accepted(test: Predicate | OperandError, at: number): Predicate {
    if (typeof test !== 'string') return test;
    this.#tokens.reject(test, at);
    return REJECTED.test;
  }

  #comparison(): Operand {
    const left = this.#sum();
    const { token } = this.#tokens;
    if (token.kind === 'symbol' && isComparison(token.text)) {
      this.#tokens.advance();
      const test = this.#accepted(this.#compared(token.text, left, this.#sum()), token.at);
      const { kind, text } = this.#tokens.token;
      if (kind === 'symbol' && isComparison(text)) {
        this.#tokens.reject('Comparisons cannot be chained. Use BETWEEN, or combine them with AND');
      }
      return condition(test);
    }
    if (this.#tokens.takes('keyword', 'IS')) {
      const isNegated = this.#tokens.takes('keyword', 'NOT');
      if (!this.#tokens.takes('keyword', 'NULL')) this.#tokens.rejectToken('NULL or NOT NULL after IS');
      const test = this.#accepted(compileIsNull(left), token.at);
      return condition(isNegated ? not(test) : test);
    }
    const isNegated = this.#tokens.takes('keyword', 'NOT');
    const predicate = this.#predicate(left);
    if (predicate !== undefined) {
      const test = this.#accepted(predicate, token.at);
      return condition(isNegated ? not(test) : test);
    }
    if (isNegated) this.#tokens.rejectToken('IN, LIKE or BETWEEN after NOT');
    return left;
  }

  #compared(operator: ComparisonOperator, left: Operand, right: Operand): Predicate | OperandError {
    if (left.kind === 'header' && right.kind === 'header') this.#tokens.countScan();
    return compileComparison(operator, left, right);
  }

  /** Parses an operator that is a word, and its right side. Returns undefined if there is none. */
  #predicate(left: Operand): Predicate | OperandError | undefined {
    if (this.#tokens.takes('keyword', 'IN')) return this.#in(left);
    if (this.#tokens.takes('keyword', 'BETWEEN')) return this.#between(left);
    if (this.#tokens.takes('keyword', 'LIKE')) return this.#like(left);
    // These words are operators only here, because they can be names of headers.
    const { kind, text } = this.#tokens.token;
    const word = text.toUpperCase();
    if (kind !== 'name' || !Object.hasOwn(substringOperators, word)) return undefined;
    this.#tokens.advance();
    return this.#matched(left, substringOperators[word]!(this.#text(word)));
  }

  #in(left: Operand): Predicate | OperandError {
    const members: Operand[] = [];
    if (!this.#tokens.takes('symbol', '(')) this.#tokens.rejectToken('( after IN');
    do {
      const { at } = this.#tokens.token;
      const member = this.#signed();
      const isLiteral = member.kind === 'text' || (member.kind === 'number' && member.literal !== undefined);
      if (isLiteral) members.push(member);
      else this.#tokens.reject('IN needs texts in single quotes, or numbers', at);
    } while (this.#tokens.takes('symbol', ','));
    if (!this.#tokens.takes('symbol', ')')) this.#tokens.rejectToken(', or ) in the list of IN');
    return compileIn(left, members);
  }

  #between(left: Operand): Predicate | OperandError {
    const low = this.#sum();
    if (!this.#tokens.takes('keyword', 'AND')) this.#tokens.rejectToken('AND between the bounds of BETWEEN');
    const high = this.#sum();
    const from = this.#compared('>=', left, low);
    const to = this.#compared('<=', left, high);
    if (typeof from === 'string') return from;
    return typeof to === 'string' ? to : and([from, to]);
  }

  #like(left: Operand): Predicate | OperandError {
    const pattern = this.#text('LIKE');
    if (!this.#tokens.takes('keyword', 'ESCAPE')) return this.#matched(left, parseLikePattern(pattern));
    const escape = this.#text('ESCAPE');
    if (Array.from(escape).length !== 1) return 'ESCAPE needs a single character';
    return this.#matched(left, parseLikePattern(pattern, escape));
  }

  #matched(left: Operand, elements: readonly number[] | OperandError): Predicate | OperandError {
    if (typeof elements === 'string') return elements;
    const bytes = patternBytes(elements);
    if (bytes > MAX_PATTERN_BYTES)
      return `The pattern has ${bytes} bytes, but the limit is ${MAX_PATTERN_BYTES}`;
    this.#tokens.countScan();
    return compileLike(left, new LikePattern(elements));
  }

  /** Parses the text on the right of an operator. */
  #text(operator: string): string {
    const { kind, text } = this.#tokens.token;
    if (kind !== 'text') this.#tokens.rejectToken(`text in single quotes after ${operator}`);
    this.#tokens.countTerm();
    this.#tokens.advance();
    return text;
  }

  #sum(): Operand {
    return this.#calculated(['+', '-'], () => this.#calculated(['*', '/', '%'], () => this.#signed()));
  }

  #calculated(operators: readonly string[], part: () => Operand): Operand {
    let result = part();
    for (;;) {
      const { kind, text, at } = this.#tokens.token;
      if (kind !== 'symbol' || !operators.includes(text)) return result;
      this.#tokens.advance();
      result = this.#operand(compileArithmetic(text, result, part()), at);
    }
  }

  #signed(): Operand {
    const { kind, text, at } = this.#tokens.token;
    if (kind !== 'symbol' || (text !== '-' && text !== '+')) return this.#primary();
    this.#tokens.advance();
    const operand = this.#tokens.nested(() => this.#signed(), REJECTED);
    return this.#operand(compileUnarySign(text, operand), at);
  }

  #operand(operand: Operand | OperandError, at: number): Operand {
    if (typeof operand !== 'string') return operand;
    this.#tokens.reject(operand, at);
    return REJECTED;
  }

  #primary(): Operand {
    const { token } = this.#tokens;
    if (this.#tokens.takes('symbol', '(')) return this.#parentheses();
    const operand = this.#term(token);
    if (operand === undefined) {
      this.#tokens.rejectToken('a header, a value or a condition');
      return REJECTED;
    }
    this.#tokens.countTerm();
    this.#tokens.advance();
    if (token.kind === 'name' && this.#tokens.isNext('symbol', '(')) {
      const remedy = token.text.toUpperCase() === 'MOD' ? '. Use %, as in a % 2 = 0' : '';
      this.#tokens.reject(`Functions are not supported${remedy}`, token.at);
    }
    return this.#operand(operand, token.at);
  }

  #parentheses(): Operand {
    const operand = this.#tokens.nested(() => this.#condition(), REJECTED);
    if (!this.#tokens.takes('symbol', ')')) this.#tokens.rejectToken(')');
    // `compileComparison` rejects a double-quoted name on its right side as probably meant to be text.
    // Parentheses confirm that a header is meant, so they clear `quotedName`.
    return operand.kind === 'header' ? { ...operand, quotedName: undefined } : operand;
  }

  #term(token: Token): Operand | OperandError | undefined {
    switch (token.kind) {
      case 'number':
        return numberLiteral(token.value);
      case 'text':
        return { kind: 'text', text: textView(token.text) };
      case 'name':
        return recordOperand(token.text, this.#fields);
      case 'quoted-name': {
        const operand = recordOperand(token.text, this.#fields);
        return typeof operand === 'string' || operand.kind !== 'header'
          ? operand
          : { ...operand, quotedName: token.text };
      }
      case 'keyword':
        if (token.text === 'NULL') return 'Use IS NULL or IS NOT NULL';
        return token.text === 'TRUE' || token.text === 'FALSE'
          ? booleanLiteral(token.text === 'TRUE')
          : undefined;
      case 'symbol':
      case 'end':
        return undefined;
    }
  }
}

function condition(test: Predicate): Operand {
  return { kind: 'condition', test };
}
