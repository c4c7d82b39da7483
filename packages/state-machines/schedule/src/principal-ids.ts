// Numbers the owners of waiting records, so that each record needs only four bytes for its owner.

export class PrincipalIds {
  /** The principals, indexed by their ID. The ID 0 stands for no owner. */
  readonly #principals: (string | undefined)[] = [undefined];
  readonly #ids = new Map<string, number>();

  get size(): number {
    return this.#ids.size;
  }

  idOf(principal: string | undefined): number {
    if (principal === undefined) return 0;
    let id = this.#ids.get(principal);
    if (id === undefined) {
      id = this.#principals.push(principal) - 1;
      this.#ids.set(principal, id);
    }
    return id;
  }

  principalOf(id: number): string | undefined {
    return this.#principals[id];
  }
}
