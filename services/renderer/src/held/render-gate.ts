import { attempt, EffectFailed, pause, type Task, waitForSignal } from "@ringwall/actor";
import { STARTUP_GRACE_MS } from "@ringwall/bus";
import type { HeadTree } from "@ringwall/config-tree";
import { CONFIG_SIGNAL, type ConfigReader } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { RendererContext } from "../context.ts";
import { HoldQueries } from "./hold-queries.ts";

/** State kept across render runs, to distinguish a wiped store from a new installation. */
export interface RendererHistory {
  hasSeenCommit: boolean;
}

/** Dependencies of the gate. */
interface RenderGateDeps {
  readonly context: RendererContext;
  readonly config: ConfigReader;
  readonly tree: HeadTree;
  readonly history: RendererHistory;
  /** True once the records that existed at startup have been read. */
  readonly isCurrent: () => boolean;
  /** Returns the current read position in CONFIG and REGISTRY. Undefined if there is no commit. */
  readonly read: () => Inputs | undefined;
  /** Returns a workload that rules may deny, but whose labels and addresses are unknown. */
  readonly unknownPeer: () => string | undefined;
  /** Called when the version-keepers' answer changes. */
  readonly changed: () => void;
}

/** Why the gate is closed. */
interface Blocker {
  readonly kind: "held" | "starting" | "empty" | "reading-commit";
  readonly text: string;
}

function held(cause: string): Blocker {
  return { kind: "held", text: `held: ${cause}` };
}

/** Short retry delay, because keepers that start together with this renderer answer soon. */
const RETRY_DELAY_MS = 50;

/**
 * Decides whether rendering and emitting are allowed, and reports that as readiness. The gate stays
 * closed while the control plane is held, which means that a stream was lost or rolled back.
 */
export class RenderGate {
  readonly #deps: RenderGateDeps;
  /** Each query carries this renderer's inputs, because a keeper may not have noticed a rollback yet. */
  readonly #queries: HoldQueries;
  /** True once the keepers have confirmed this run's inputs. Stays true for the rest of the run. */
  #isConfirmed = false;
  /** The keepers' description of what was lost, if anything. */
  #lost: string | undefined;
  /** The loss that the keepers reported for the inputs of the log's last batch. */
  #lostInLog: string | undefined;
  #reported: string | undefined;

  constructor(deps: RenderGateDeps) {
    this.#deps = deps;
    this.#queries = new HoldQueries(deps.context);
  }

  /** The reason why rendering and emitting are blocked, or undefined if they are allowed. */
  get reason(): string | undefined {
    return this.#blocker?.text;
  }

  get #blocker(): Blocker | undefined {
    const { config, context, tree, history, isCurrent } = this.#deps;
    const { log, problem } = config;
    if (problem !== undefined) return held(problem);
    if (!isCurrent()) return { kind: "starting", text: "reading CONFIG and REGISTRY" };
    if (log.pending !== undefined) return { kind: "reading-commit", text: "reading commit" };
    if (log.isEmpty && !history.hasSeenCommit) {
      return { kind: "empty", text: "waiting for the first commit" };
    }
    if (log.head === undefined) return held("CONFIG has no commit");
    if (log.environment !== context.environment) {
      return held(
        `CONFIG belongs to environment "${log.environment}", but this instance serves "${context.environment}"`,
      );
    }
    const lost = this.#lostInLog ?? this.#lost;
    if (lost !== undefined) return held(lost);
    if (!this.#isConfirmed) {
      return {
        kind: "starting",
        text: "asking the version-keepers whether the control plane is held",
      };
    }
    const { state } = tree;
    if (state.kind === "pending") {
      return { kind: "reading-commit", text: `reading commit ${log.head.id.slice(0, 12)}` };
    }
    if (state.kind === "bad") return held(state.reason);
    const peer = this.#deps.unknownPeer();
    if (peer === undefined) return undefined;
    return held(`the record of ${peer} can't be read, and rules may deny it; register it again`);
  }

  /** True once the keepers have confirmed this run's inputs. */
  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /** Asks the keepers to validate the inputs read so far, retrying until one answers. */
  *confirmInputs(): Task<void> {
    const { context } = this.#deps;
    const graceEndMs = context.moment().monotonicMs + (this.#isConfirmed ? 0 : STARTUP_GRACE_MS);
    let hasWarned = false;
    for (;;) {
      const failure = yield* attempt(this.#confirmOnce());
      if (!(failure instanceof EffectFailed)) return;
      if (!hasWarned && context.moment().monotonicMs >= graceEndMs) {
        hasWarned = true;
        const message = `cannot get the hold status from a version-keeper: ${failure.message}`;
        context.outbox.log("warn", message);
      }
      yield* pause(RETRY_DELAY_MS);
    }
  }

  /** Asks the keepers once, if there is anything to validate. Throws EffectFailed. */
  *#confirmOnce(): Task<void> {
    const { read, changed } = this.#deps;
    const inputs = read();
    if (inputs === undefined) return;
    this.#lost = yield* this.#queries.ask({ read: inputs });
    this.#isConfirmed ||= this.#lost === undefined;
    if (this.#isConfirmed) changed();
  }

  /**
   * Asks the keepers whether the inputs of the log's last batch still exist. If not, holds all
   * rendering until a later call succeeds, and waits up to `heldCheckMs` before it returns false.
   * Throws EffectFailed.
   */
  *confirmLog(rendered: Inputs): Task<boolean> {
    const { context, read, changed } = this.#deps;
    const inputs = read();
    const lost = yield* this.#queries.ask({ rendered, ...(inputs && { read: inputs }) });
    if (lost === undefined) {
      this.clearLogHold();
      return true;
    }
    this.#lostInLog = lost;
    changed();
    yield* waitForSignal(CONFIG_SIGNAL, context.options.heldCheckMs);
    return false;
  }

  /** Clears the hold of `confirmLog`, because the log is valid again or another instance writes it. */
  clearLogHold(): void {
    if (this.#lostInLog === undefined) return;
    this.#lostInLog = undefined;
    this.#deps.changed();
  }

  /** Reports readiness if it changed. */
  reportReadiness(rendered: boolean): void {
    const { config, context, history } = this.#deps;
    const { outbox } = context;
    history.hasSeenCommit ||= config.log.head !== undefined;
    const { kind, text } = this.#blocker ?? { text: rendered ? "" : "rendering" };
    // A new installation has nothing to render, and is healthy.
    const reason = kind === "empty" ? "" : text;
    // Reading a new commit is brief, and should not take the instance out of service.
    const passing = this.#reported === "" && kind === "reading-commit";
    if (reason === this.#reported || passing) return;
    this.#reported = reason;
    const isHeld = kind === "held";
    outbox.setReadiness(reason);
    outbox.gauge("ringwall_held", isHeld ? 1 : 0);
    if (isHeld) outbox.log("warn", reason);
  }
}
