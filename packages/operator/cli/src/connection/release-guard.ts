import { OperatorError } from "@ringwall/basics";
import { OPERATIONS } from "@ringwall/keys";
import { type CallName, type ServiceStatusResponse, unsupportedServiceText } from "@ringwall/wire";

/** How long one look at the services counts. Most commands end sooner. */
const VALID_MS = 10_000;

/** True if a request changes the control plane's state. */
export function isWrite(verb: CallName, body: object): boolean {
  return OPERATIONS[verb].effect === "write" && !("dryRun" in body && body.dryRun === true);
}

/** Refuses writes while an unsupported service runs, which could ignore a part of one or stall on it. */
export class ReleaseGuard {
  readonly #listInstances: () => Promise<readonly ServiceStatusResponse[]>;
  readonly #nowMs: () => number;
  #last: { readonly atMs: number; readonly checked: Promise<void> } | undefined;
  #hasAllowed = false;

  constructor(listInstances: () => Promise<readonly ServiceStatusResponse[]>, nowMs: () => number) {
    this.#listInstances = listInstances;
    this.#nowMs = nowMs;
  }

  /** Resolves if a write may be sent. Throws OperatorError `refused` otherwise. */
  allowWrite(): Promise<void> {
    const atMs = this.#nowMs();
    if (this.#last === undefined || atMs - this.#last.atMs > VALID_MS)
      this.#last = { atMs, checked: this.#check() };
    return this.#last.checked;
  }

  async #check(): Promise<void> {
    const instances = await this.#listInstances().catch((error: unknown) => {
      this.#last = undefined;
      throw error;
    });
    const lines = instances.flatMap((status) => {
      const text = unsupportedServiceText(status);
      return text === undefined ? [] : `${status.service} ${status.instance} is ${text}`;
    });
    if (lines.length > 0) {
      const written = this.#hasAllowed ? "nothing more was written" : "nothing was written";
      throw new OperatorError("refused", `an unsupported service is running; ${written}`, {
        lines: lines.sort(),
        hint: "finish the upgrade of the services, then run the command again",
      });
    }
    // Nobody takes the write now, and the services that take a later attempt are still unknown.
    if (instances.length === 0) this.#last = undefined;
    else this.#hasAllowed = true;
  }
}
