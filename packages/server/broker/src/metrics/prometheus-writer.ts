// Writes Prometheus' text format, one metric family at a time.

export type MetricType = 'counter' | 'gauge' | 'histogram';

export class PrometheusWriter {
  readonly #lines: string[] = [];

  /** By convention, `name` includes the unit, and counters end in `_total`. */
  family(name: string, type: MetricType, help: string, rows: Iterable<string>): void {
    this.#lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`);
    for (const row of rows) this.#lines.push(row);
  }

  get text(): string {
    return `${this.#lines.join('\n')}\n`;
  }
}

export function escapeLabelValue(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}
