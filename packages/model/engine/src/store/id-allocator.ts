/** Allocates small integer ids and reuses freed ones, so that columns stay dense. */
export class IdAllocator {
  readonly #free: number[] = [];
  #next = 0;

  /** One more than the highest id ever handed out. */
  get bound(): number {
    return this.#next;
  }

  /** Ids in use. */
  get size(): number {
    return this.#next - this.#free.length;
  }

  allocate(): number {
    return this.#free.pop() ?? this.#next++;
  }

  free(id: number): void {
    this.#free.push(id);
  }
}
