/** A period in which the monitor has reported no change to the agent's table by another process. */
export class ExternalChangeTracker {
  readonly #catchUp: () => Promise<boolean>;
  #isUnchanged = true;

  /** `catchUp` resolves to true once the monitor has reported every transaction that had begun. */
  constructor(catchUp: () => Promise<boolean>) {
    this.#catchUp = catchUp;
  }

  get isUnchanged(): boolean {
    return this.#isUnchanged;
  }

  /** Ends the period: another process changed the table, or the monitor stopped. */
  end(): void {
    this.#isUnchanged = false;
  }

  /** True if no external change happened before this call. */
  async confirm(): Promise<boolean> {
    if (this.#isUnchanged && !(await this.#catchUp())) this.end();
    return this.#isUnchanged;
  }
}
