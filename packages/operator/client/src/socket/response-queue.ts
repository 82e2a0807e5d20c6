/** An async queue of the responses to one call. It ends once, normally or with an error. */
export class ResponseQueue implements AsyncIterable<Uint8Array> {
  readonly #waiting: Uint8Array[] = [];
  #over: { readonly error?: Error } | undefined;
  #wake: () => void = () => undefined;

  push(answer: Uint8Array): void {
    this.#waiting.push(answer);
    this.#wake();
  }

  end(error?: Error): void {
    this.#over ??= error === undefined ? {} : { error };
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, void> {
    for (;;) {
      const next = this.#waiting.shift();
      if (next !== undefined) yield next;
      else if (this.#over?.error !== undefined) throw this.#over.error;
      else if (this.#over !== undefined) return;
      else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }
}
