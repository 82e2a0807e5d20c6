import type { StoredRecord } from "@ringwall/actor";
import type { Inputs } from "@ringwall/wire";
import type { Host } from "../host/host.ts";
import { inputsText } from "./inputs.ts";
import { Violation } from "./violation.ts";

/** The records that REGISTRY stored between two losses. It continues `parent` after `branchedAt`. */
interface Branch {
  readonly parent: Branch | undefined;
  readonly branchedAt: number;
}

/** Checks that a host leaves a lost history of REGISTRY only after an operator accepts the state. */
export class HistoryChecks {
  /** The branch of every record, by its revision and time. */
  readonly #branches = new Map<string, Branch>();
  readonly #inputs = new Map<Host, Inputs | undefined>();
  #branch: Branch = { parent: undefined, branchedAt: 0 };

  take({ sequence, timeUnixMs }: StoredRecord): void {
    this.#branches.set(keyOf(sequence, timeUnixMs), this.#branch);
  }

  /** Starts a new branch after REGISTRY was recreated or rolled back. */
  regressed(records: Iterable<StoredRecord>, lastSequence: number): void {
    const last = [...records].at(-1);
    const parent = last && this.#branches.get(keyOf(last.sequence, last.timeUnixMs));
    this.#branch = { parent, branchedAt: lastSequence };
  }

  /** Discards a host's history because the host was restored from an older disk image. */
  forget(host: Host): void {
    this.#inputs.delete(host);
  }

  /** Checks a policy that was just written to disk. */
  stored(host: Host): void {
    const [before, next] = [this.#inputs.get(host), host.stored?.inputs];
    this.#inputs.set(host, next);
    if (before === undefined || before.generation !== next?.generation) return;
    if (this.#mayContinue(next, before) || this.#mayContinue(before, next)) return;
    const words = `${host.workload} stored inputs ${inputsText(next)} of another REGISTRY`;
    throw new Violation("I11", `${words} than its ${inputsText(before)}`);
  }

  #mayContinue(later: Inputs, earlier: Inputs): boolean {
    const [from, to] = [later, earlier].map(({ registryRevision, registryTimeUnixMs }) =>
      this.#branches.get(keyOf(Number(registryRevision), Number(registryTimeUnixMs))),
    );
    if (from === undefined || to === undefined) return true;
    for (let branch: Branch | undefined = from; branch !== undefined; branch = branch.parent) {
      if (branch === to) return true;
      if (branch.branchedAt < earlier.registryRevision) return false;
    }
    return false;
  }
}

function keyOf(revision: number, timeUnixMs: number): string {
  return `${revision} ${Math.trunc(timeUnixMs)}`;
}
