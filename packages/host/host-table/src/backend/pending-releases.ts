import {
  endDeniedConnections,
  type Release,
  type ReleaseDeps,
} from "../quarantine/released-connections.ts";

/** Maximum number of earlier rules that are kept for a retry. The oldest are dropped first. */
const MAX_PENDING = 8;

/**
 * Ends the denied connections that lifted quarantines had cut. `Rules` is a host's policy or its guests'
 * table. A failure becomes `problem`, because a host must take a release all the same. Calls
 * must not overlap.
 */
export class PendingReleases<Rules> {
  readonly #deps: ReleaseDeps;
  /** The rules with a quarantine whose connections could not be ended. */
  #lifted: readonly Rules[] = [];
  #problem: string | undefined;

  constructor(deps: ReleaseDeps) {
    this.#deps = deps;
  }

  /** Why denied connections may have resumed. Undefined if they cannot have. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /**
   * Ends the connections of `previous` and of the releases that have failed. `releasesOf` returns what
   * the next rules lift of earlier ones.
   */
  async end(releasesOf: (from: Rules) => readonly Release[], previous?: Rules): Promise<void> {
    const lifted = [...new Set([...this.#lifted, previous])]
      .flatMap((from) => (from === undefined ? [] : [{ from, releases: releasesOf(from) }]))
      .filter(({ releases }) => releases.length > 0);
    const releases = lifted.flatMap((each) => each.releases);
    this.#problem = await endDeniedConnections(releases, this.#deps);
    this.#lifted = this.#problem ? lifted.map(({ from }) => from).slice(-MAX_PENDING) : [];
  }
}
