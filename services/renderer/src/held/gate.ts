import { attempt, EffectFailed, pause, signalled, type Task } from "@ringwall/actor";
import { askService } from "@ringwall/bus";
import type { HeadTree } from "@ringwall/config-tree";
import { CONFIG_SIGNAL, type ConfigReader } from "@ringwall/streams";
import type { CallRequestInit, Inputs } from "@ringwall/wire";
import type { RendererContext } from "../context.ts";

/** State kept across render runs, to distinguish a wiped store from a new installation. */
export interface RendererHistory {
  hasSeenCommit: boolean;
}

/** Dependencies of the gate. */
interface GateParts {
  readonly context: RendererContext;
  readonly config: ConfigReader;
  readonly tree: HeadTree;
  readonly history: RendererHistory;
  /** True once the records that existed at startup have been read. */
  readonly isCurrent: () => boolean;
  /** Returns the current read position in CONFIG and REGISTRY. Undefined if there is no commit. */
  readonly read: () => Inputs | undefined;
  /** Called when the version-keepers' answer changes. */
  readonly changed: () => void;
}

const NO_COMMIT_YET = "waiting for the first commit";
const READING_COMMIT = "reading commit";
/** Short retry delay, because keepers that start together with this renderer answer soon. */
const ASK_AGAIN_MS = 50;

/**
 * Decides whether rendering and emitting are allowed, and reports that as readiness. The gate stays
 * closed while the control plane is held, which means that a stream was lost or rolled back.
 */
export class Gate {
  readonly #parts: GateParts;
  /** True once the keepers have confirmed this run's inputs. Stays true for the rest of the run. */
  #isFound = false;
  /** The keepers' description of what was lost, if anything. */
  #lost: string | undefined;
  /** By partition: the loss that the keepers reported for the inputs of its last batch. */
  readonly #lostIn = new Map<number, string>();
  #said: string | undefined;

  constructor(parts: GateParts) {
    this.#parts = parts;
  }

  /** The reason why rendering and emitting are blocked, or undefined if they are allowed. */
  get reason(): string | undefined {
    const { config, context, tree, history, isCurrent } = this.#parts;
    const { log, problem } = config;
    if (problem !== undefined) return `held: ${problem}`;
    if (!isCurrent()) return "reading CONFIG and REGISTRY";
    if (log.pending !== undefined) return READING_COMMIT;
    if (log.isEmpty && !history.hasSeenCommit) return NO_COMMIT_YET;
    if (log.head === undefined) return "held: CONFIG has no commit";
    if (log.environment !== context.environment) {
      return `held: CONFIG belongs to environment "${log.environment}", but this instance serves "${context.environment}"`;
    }
    const [lost = this.#lost] = this.#lostIn.values();
    if (lost !== undefined) return `held: ${lost}`;
    if (!this.#isFound) return "asking the version-keepers whether the control plane is held";
    const { state } = tree;
    if (state.kind === "pending") return `${READING_COMMIT} ${log.head.id.slice(0, 12)}`;
    return state.kind === "bad" ? `held: ${state.reason}` : undefined;
  }

  /** True once the keepers have confirmed this run's inputs. */
  get isFound(): boolean {
    return this.#isFound;
  }

  /** Asks the keepers to validate the inputs read so far, retrying until one answers. */
  *judge(): Task<void> {
    for (let tries = 0; !(yield* this.#ask(tries === 0)); tries += 1) yield* pause(ASK_AGAIN_MS);
  }

  /** Makes one attempt. Returns true if a keeper answered or there is nothing to validate. */
  *#ask(isFirst: boolean): Task<boolean> {
    const { context, read, changed } = this.#parts;
    const inputs = read();
    if (inputs === undefined) return true;
    const lost = yield* attempt(this.#lossOf({ read: inputs }));
    if (lost instanceof EffectFailed) {
      if (isFirst) {
        context.outbox.log(
          "warn",
          `cannot get the hold status from a version-keeper: ${lost.message}`,
        );
      }
      return false;
    }
    this.#lost = lost;
    this.#isFound ||= lost === undefined;
    if (this.#isFound) changed();
    return true;
  }

  /**
   * Asks the keepers whether the inputs of a partition's last batch still exist. If not, holds all
   * rendering until a later call succeeds, and waits up to `heldCheckMs` before it returns false.
   * Throws EffectFailed.
   */
  *finds(partition: number, rendered: Inputs): Task<boolean> {
    const { context, read, changed } = this.#parts;
    const inputs = read();
    const lost = yield* this.#lossOf({ rendered, ...(inputs && { read: inputs }) });
    if (lost === undefined) {
      this.forget(partition);
      return true;
    }
    this.#lostIn.set(partition, lost);
    changed();
    yield* signalled(CONFIG_SIGNAL, context.options.heldCheckMs);
    return false;
  }

  /**
   * Returns what the keepers consider lost, if anything. The request carries this renderer's
   * inputs, because a keeper may not have noticed a rollback yet. Throws EffectFailed if no keeper
   * answers, in which case the caller must wait.
   */
  *#lossOf(read: CallRequestInit<"plane.held">): Task<string | undefined> {
    const { reason } = yield* askService(this.#parts.context.names, "plane.held", read);
    return reason || undefined;
  }

  /** Clears a partition's hold, because its log is valid again or another instance owns it. */
  forget(partition: number): void {
    if (this.#lostIn.delete(partition)) this.#parts.changed();
  }

  /** Reports readiness if it changed. */
  say(rendered: boolean): void {
    const { config, context, history } = this.#parts;
    const { outbox } = context;
    history.hasSeenCommit ||= config.log.head !== undefined;
    const waitsFor = this.reason ?? (rendered ? "" : "rendering");
    // A new installation has nothing to render, and is healthy.
    const reason = waitsFor === NO_COMMIT_YET ? "" : waitsFor;
    // Reading a new commit is brief, and should not take the instance out of service.
    const passing = this.#said === "" && reason.startsWith(READING_COMMIT);
    if (reason === this.#said || passing) return;
    this.#said = reason;
    const isHeld = reason.startsWith("held");
    outbox.readiness(reason);
    outbox.gauge("ringwall_held", isHeld ? 1 : 0);
    if (isHeld) outbox.log("warn", reason);
  }
}
