/** Keeps computed values, and drops the oldest one when it is full. */
export class BoundedCache<Value extends object | number> {
  readonly #values = new Map<string, Value>();
  readonly #sizeMax: number;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  /** @param compute - Called if the key is missing. If it throws, nothing is stored. */
  get(key: string, compute: () => Value): Value {
    const known = this.#values.get(key);
    if (known !== undefined) return known;
    const value = compute();
    this.#values.set(key, value);
    if (this.#values.size > this.#sizeMax) this.#values.delete(this.#values.keys().next().value!);
    return value;
  }
}
