import { Checkpoints, isBelow, VersionLog, VersionReader } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { RendererContext } from "../context.ts";

/** Finds a workload's last body in VERSIONS, after a restart or a takeover. */
export class VersionedBodies {
  readonly #context: RendererContext;
  readonly #revisit: (workloads: readonly string[]) => void;
  readonly #versions = new VersionLog();
  /** Started only once a workload needs it: a healthy fleet never does. */
  #reader: VersionReader | undefined;
  /** The workloads for which no body was found. */
  readonly #missing = new Set<string>();

  /** `revisit` is called with workloads for which `find` may have a new result. */
  constructor(context: RendererContext, revisit: (workloads: readonly string[]) => void) {
    this.#context = context;
    this.#revisit = revisit;
  }

  /**
   * Returns the digest of a workload's newest version, if it has one. Returns undefined until
   * VERSIONS has reached the batch with the inputs `rendered`, because an earlier body may allow
   * what that batch has closed.
   */
  find(workload: string, rendered: Inputs | undefined): { digest?: string } | undefined {
    this.#reader ??= this.#follow();
    const { heads, lastBatch } = this.#versions;
    const isCurrent = this.#reader.isCaughtUp && !isBelow(lastBatch, rendered);
    const digest = heads.get(workload)?.digest;
    if (isCurrent && digest) return { digest };
    this.#missing.add(workload);
    return isCurrent ? {} : undefined;
  }

  #wake(): void {
    const missing = [...this.#missing];
    this.#missing.clear();
    if (missing.length > 0) this.#revisit(missing);
  }

  #follow(): VersionReader {
    const context = this.#context;
    const reader: VersionReader = new VersionReader({
      context,
      versions: this.#versions,
      checkpoints: new Checkpoints(context.names),
      from: "checkpoints",
      on: {
        version: (_record, read) => {
          if (reader.isCaughtUp && read?.change !== undefined) this.#wake();
        },
        caughtUp: () => this.#wake(),
        lost: () => this.#versions.reset(),
      },
    });
    reader.start();
    return reader;
  }
}
