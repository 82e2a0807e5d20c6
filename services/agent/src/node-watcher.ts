/** A change is reported this late, so that a passing state is not. */
const DELAY_MS = 500;

export interface NodeWatcherDeps {
  readonly attributes: () => Readonly<Record<string, string>>;
  readonly report: () => void;
  /** Returns how often a gateway has asked the node to join again. */
  readonly rejoinRequests: () => number;
  /** Never rejects. */
  readonly rejoin: () => Promise<void>;
}

/** Reports changes of a Kubernetes node's attributes. Joins again when a gateway asks for it, also for a disposable host. */
export class NodeWatcher {
  readonly #deps: NodeWatcherDeps;
  #reported = "";
  #answered = 0;
  #isJoining = false;
  #isStopped = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(deps: NodeWatcherDeps) {
    this.#deps = deps;
    this.check();
  }

  /** Call it whenever the attributes or the requests may have changed. */
  check(): void {
    if (this.#timer !== undefined || this.#isStopped) return;
    if (this.#mustRejoin || this.#attributes !== this.#reported)
      this.#timer = setTimeout(() => void this.#act(), DELAY_MS);
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  get #attributes(): string {
    return JSON.stringify(this.#deps.attributes());
  }

  get #mustRejoin(): boolean {
    return !this.#isJoining && this.#deps.rejoinRequests() !== this.#answered;
  }

  async #act(): Promise<void> {
    this.#timer = undefined;
    // Even if they are as before, because another report may have sent the passing state.
    this.#reported = this.#attributes;
    this.#deps.report();
    if (!this.#mustRejoin) return;
    this.#isJoining = true;
    await this.#deps.rejoin();
    this.#answered = this.#deps.rejoinRequests();
    this.#isJoining = false;
  }
}
