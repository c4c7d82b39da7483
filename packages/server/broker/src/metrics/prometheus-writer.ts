// Writes Prometheus' text format, one metric family at a time.

export type MetricType = 'counter' | 'gauge' | 'histogram';

export class PrometheusWriter {
  /** Each family is joined at once, so that the garbage collector need not keep its many small strings. */
  readonly #families: string[] = [];

  /** By convention, `name` includes the unit, and counters end in `_total`. */
  family(name: string, type: MetricType, help: string, rows: Iterable<string>): void {
    this.#families.push([`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`, ...rows].join('\n'));
  }

  get text(): string {
    return `${this.#families.join('\n')}\n`;
  }
}

export function escapeLabelValue(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}
