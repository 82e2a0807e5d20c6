import { type Task, waitForSignal } from "@ringwall/actor";
import { Checkpoints, isBelow, sameInputs, VersionLog, VersionReader } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { RendererContext } from "../context.ts";

const SIGNAL = "versioned";

/** The longest time for which a batch that is ready waits for VERSIONS to be read. */
const READ_LIMIT_MS = 500;

interface Reading {
  readonly versions: VersionLog;
  readonly reader: VersionReader;
}

/** Finds the workloads' last bodies in VERSIONS, after a restart or a takeover. */
export class VersionedBodies {
  readonly #context: RendererContext;
  readonly #revisit: (workloads: readonly string[]) => void;
  #reading: Reading | undefined;
  /** True once `find` was called, which happens in no healthy fleet. */
  #keepsReading = false;
  /** The workloads for which no body was found. */
  readonly #missing = new Set<string>();

  /** `revisit` is called with workloads for which `find` may have a new result. */
  constructor(context: RendererContext, revisit: (workloads: readonly string[]) => void) {
    this.#context = context;
    this.#revisit = revisit;
  }

  /** Starts reading, so that `after` has less to wait for. */
  prepare(): void {
    this.#reading ??= this.#follow();
  }

  /** Stops reading and frees the heads, unless `find` needs them. */
  release(): void {
    if (this.#keepsReading) return;
    this.#reading?.reader.stop();
    this.#reading = undefined;
  }

  /** Returns the versions if their last batch is the one that ends at `sequence` in RENDERED. */
  *after(sequence: number, inputs: Inputs | undefined): Task<VersionLog | undefined> {
    if (this.#reading === undefined) return undefined;
    const { versions, reader } = this.#reading;
    if (!reader.isCaughtUp) yield* waitForSignal(SIGNAL, READ_LIMIT_MS);
    const isWhole = reader.isCaughtUp && versions.suspicion === undefined && !versions.isBatchOpen;
    const isThere =
      Number(versions.rendered?.sequence) === sequence && sameInputs(versions.inputs, inputs);
    return isWhole && isThere ? versions : undefined;
  }

  /**
   * Returns the digest of a workload's newest version, if it has one. Returns undefined until
   * VERSIONS has reached the batch with the inputs `rendered`, because an earlier body may allow
   * what that batch has closed.
   */
  find(workload: string, rendered: Inputs | undefined): { digest?: string } | undefined {
    this.#keepsReading = true;
    this.#reading ??= this.#follow();
    const { versions, reader } = this.#reading;
    const isCurrent = reader.isCaughtUp && !isBelow(versions.lastBatch, rendered);
    const digest = versions.heads.get(workload)?.digest;
    if (isCurrent && digest) return { digest };
    this.#missing.add(workload);
    return isCurrent ? {} : undefined;
  }

  #wake(): void {
    this.#context.tasks.signal(SIGNAL);
    const missing = [...this.#missing];
    this.#missing.clear();
    if (missing.length > 0) this.#revisit(missing);
  }

  #follow(): Reading {
    const context = this.#context;
    const versions = new VersionLog();
    const reader: VersionReader = new VersionReader({
      context,
      versions,
      checkpoints: new Checkpoints(context.names),
      from: "checkpoints",
      on: {
        version: (_record, read) => {
          if (reader.isCaughtUp && read?.change !== undefined) this.#wake();
        },
        caughtUp: () => this.#wake(),
        lost: () => versions.reset(),
      },
    });
    reader.start();
    return { versions, reader };
  }
}
