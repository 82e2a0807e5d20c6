import { messageOf } from "@ringwall/basics";
import type { GuestBackend, GuestBinding, GuestTable } from "@ringwall/guest-tables";
import { type AddressGaps, toGuestGaps } from "@ringwall/guest-tables";
import { createGuestGap, type GuestGap, GuestGapKind, isFilterGap } from "@ringwall/wire";
import type { AgentLog } from "../runtime/agent-log.ts";
import { type ContainerPlan, isEnforced } from "./bindings.ts";
import { type CountDrops, DropReport } from "./drop-report.ts";
import type { GuestStatus } from "./guest.ts";

interface GuestGapMonitorDeps {
  readonly backend: GuestBackend;
  readonly log?: AgentLog | undefined;
  readonly countDrops?: CountDrops | undefined;
  /** Called when a search in the background has ended. */
  readonly changed: () => void;
}

/** The port table closes only filtered guests, so a change of mode can change their gaps. */
interface AddressUse {
  readonly workload: string;
  readonly isFiltered: boolean;
}

const UNLISTED = "it is registered on this host, but the guests file does not list it";

/** Finds where an installed table falls short, builds the guests' status, and logs its changes. */
export class GuestGapMonitor {
  readonly #deps: GuestGapMonitorDeps;
  #bindings: ReadonlyMap<string, AddressUse> | undefined;
  readonly #drops: DropReport;
  #bypass = "";
  #searchError: string | undefined;
  #links: AddressGaps = new Map();
  #masquerades: AddressGaps = new Map();
  #natSearch: "idle" | "running" | "outdated" = "idle";
  #reported: { readonly inputs: readonly unknown[]; readonly status: GuestStatus } | undefined;
  #logged = { problem: "", gaps: new Map<string, GuestGap>() };

  constructor(deps: GuestGapMonitorDeps) {
    this.#deps = deps;
    this.#drops = new DropReport(deps.log, deps.countDrops);
  }

  /**
   * Takes a newly installed table, or undefined if only its rules have changed. Unless its addresses or
   * modes differ, that causes no search, but the install itself may have left a bypass.
   */
  async follow(table: GuestTable | undefined): Promise<void> {
    if (table !== undefined && this.#takeBindings(table)) await this.search();
    else this.#bypass = await this.#deps.backend.findBypass();
  }

  /** Returns true if they differ from those before. */
  #takeBindings(table: GuestTable): boolean {
    const before = this.#bindings;
    const bindings = new Map([...table.bindings].map(([address, each]) => [address, useOf(each)]));
    this.#bindings = bindings;
    const isSame =
      before?.size === bindings.size &&
      [...bindings].every(([address, binding]) => isSameUse(binding, before.get(address)));
    return !isSame;
  }

  /** Looks at the host again. If that fails, it rejects, and no guest counts as filtered. */
  async search(): Promise<void> {
    const { backend } = this.#deps;
    void this.#searchNat();
    try {
      this.#bypass = await backend.findBypass();
      if (backend.survey) this.#links = await backend.survey.findGaps();
      this.#searchError = undefined;
    } catch (thrown) {
      this.#searchError = messageOf(thrown);
      throw thrown;
    }
  }

  /** Reads what the source checks have dropped. If that fails, the last counts stay. */
  async countDrops(): Promise<void> {
    const found = await this.#deps.backend.survey?.findDrops().catch(() => undefined);
    if (found !== undefined) this.#drops.update(found);
  }

  /** Returns the status. `outdated` says why the table is out of date, if it is. */
  report(
    unbound: readonly string[],
    unlisted: readonly string[],
    outdated: string,
    containers?: ContainerPlan,
  ): GuestStatus {
    const problem = outdated || this.#searchError || this.#bypass;
    const { entries: drops } = this.#drops;
    const { wantsFleetAddresses } = this.#deps.backend;
    const learningBridges = this.#deps.backend.survey?.learningBridges.join() ?? "";
    const found = [this.#bindings, this.#links, this.#masquerades, drops, wantsFleetAddresses];
    const inputs = [unbound, unlisted, problem, learningBridges, containers, ...found];
    if (!this.#reported?.inputs.every((input, at) => input === inputs[at])) {
      const status = {
        ...this.#buildStatus(unbound, unlisted, problem, containers),
        ...(drops.length > 0 && { drops }),
        ...(wantsFleetAddresses && { wantsFleetAddresses }),
        ...(learningBridges !== "" && { learningBridges }),
      };
      this.#reported = { inputs, status };
    }
    return this.#reported.status;
  }

  #buildStatus(
    unbound: readonly string[],
    unlisted: readonly string[],
    problem: string,
    containers: ContainerPlan | undefined,
  ): GuestStatus {
    const bindings = new Map(this.#bindings);
    // A container that is not admitted is no guest.
    for (const [address, { workload }] of containers?.fixed ?? [])
      if (!containers?.names.has(workload)) bindings.delete(address);
    const gaps = [
      ...(containers?.gaps ?? []),
      ...unlisted.map((workload) => createGuestGap({ workload, kind: GuestGapKind.UNLISTED })),
      ...toGuestGaps(this.#links, bindings),
      ...toGuestGaps(this.#masquerades, bindings),
    ];
    this.#logChanges(problem, gaps);
    return gaps.length === 0 ? { unbound, problem } : { unbound, problem, gaps };
  }

  /** Runs in the background, because another program's large ruleset must not delay a policy. */
  async #searchNat(): Promise<void> {
    const { backend, changed } = this.#deps;
    if (backend.survey === undefined) return;
    const isBusy = this.#natSearch !== "idle";
    this.#natSearch = isBusy ? "outdated" : "running";
    if (isBusy) return;
    this.#masquerades = await backend.survey.findMasquerades();
    const isOutdated = this.#natSearch === "outdated";
    this.#natSearch = "idle";
    changed();
    if (isOutdated) void this.#searchNat();
  }

  #logChanges(problem: string, list: readonly GuestGap[]): void {
    const { log } = this.#deps;
    const before = this.#logged;
    const gaps = new Map(list.map((gap) => [`${gap.workload} ${gap.kind}`, gap]));
    this.#logged = { problem, gaps };
    if (problem !== before.problem) {
      if (problem === "") log?.("info", "guest rules are up to date", {});
      else log?.("warn", "guest rules may not be in force", { reason: problem });
    }
    const fieldsOf = (gap: GuestGap) => ({ guest: gap.workload, reason: gap.detail || UNLISTED });
    for (const [key, gap] of gaps) {
      if (before.gaps.has(key)) continue;
      if (isFilterGap(gap)) log?.("warn", "a guest may not be filtered", fieldsOf(gap));
      else log?.("info", "a guest is masqueraded", fieldsOf(gap));
    }
    for (const [key, gap] of before.gaps) {
      if (!gaps.has(key)) log?.("info", "a guest's problem has ended", fieldsOf(gap));
    }
  }
}

function useOf({ workload, rules }: GuestBinding): AddressUse {
  return {
    workload,
    isFiltered: typeof rules === "string" ? rules === "closed" : isEnforced(rules),
  };
}

function isSameUse(now: AddressUse, before: AddressUse | undefined): boolean {
  return now.workload === before?.workload && now.isFiltered === before.isFiltered;
}
