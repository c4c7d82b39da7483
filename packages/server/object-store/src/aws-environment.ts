// The standard `AWS_*` variables and addresses. An empty variable counts as not set.

export class AwsEnvironment {
  readonly #variables: NodeJS.ProcessEnv;

  constructor(variables: NodeJS.ProcessEnv) {
    this.#variables = variables;
  }

  /** The value of the first variable that is set. */
  get(...names: readonly string[]): string | undefined {
    return names.map((name) => this.#variables[name]?.trim() ?? '').find((value) => value !== '');
  }

  /** Throws if the first variable that is set is not an HTTP or HTTPS URL. */
  url(...names: readonly string[]): URL | undefined {
    const name = names.find((each) => this.get(each) !== undefined);
    if (name === undefined) return undefined;
    const value = this.get(name)!;
    if (/^https?:\/\/[^@]+$/.test(value) && URL.canParse(value)) return new URL(value);
    throw new Error(`${name} is not an HTTP or HTTPS URL without credentials`);
  }

  endpoint(service: 's3' | 'sts', region: string): URL {
    return (
      this.url(`AWS_ENDPOINT_URL_${service.toUpperCase()}`, 'AWS_ENDPOINT_URL') ??
      new URL(`https://${service}.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`)
    );
  }
}
