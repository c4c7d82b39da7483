// The parts of engine.js that tools in TypeScript use.

export function missingEngine(signal?: AbortSignal): Promise<string | undefined>;

export class Project {
  static make(options: {
    readonly file: string;
    readonly override?: string;
    readonly name: string;
    readonly image: string;
  }): Promise<Project>;

  readonly brokers: readonly string[];
  readonly httpPorts: readonly number[];
  readonly network: string;
  compose(args: readonly string[]): Promise<{ readonly stdout: string }>;
  inspect(service: string, format: string): Promise<string>;
}
