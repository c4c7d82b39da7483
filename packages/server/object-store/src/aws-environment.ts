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

  /** Throws if the variable that names the endpoint is not an HTTP or HTTPS URL. */
  s3Endpoint(region: string): URL {
    const name = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'].find((each) => this.get(each) !== undefined);
    if (name === undefined)
      return new URL(`https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`);
    const value = this.get(name)!;
    if (/^https?:\/\/[^@]+$/.test(value) && URL.canParse(value)) return new URL(value);
    throw new Error(`${name} is not an HTTP or HTTPS URL without credentials`);
  }
}
