import { OperatorError } from "@ringwall/basics";
import type { Outcome } from "@ringwall/changes";
import {
  type Change,
  commitEnforcing,
  count,
  type FleetSnapshot,
  findImpact,
  findQuarantineGaps,
  findSharedAddresses,
  formatIdList,
  hasRenderer,
  planQuarantines,
  quarantineFiles,
  readFleet,
  readFreedAddress,
  selectQuarantines,
  selectWorkloads,
  tryListStatus,
  withoutAddresses,
} from "@ringwall/client";
import { findQuarantines, type Quarantine } from "@ringwall/policy";
import { isWorkloadId } from "@ringwall/wire";
import { Command, Option } from "commander";
import { readWorkloadName } from "../../input/workload-name.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { commitText } from "../shared/commit-result.ts";
import { addCommitOptions, readCount } from "../shared/options.ts";
import type { ChangeOptions, Draft, Report } from "./draft.ts";
import { checkExpected } from "./expected-count.ts";
import {
  findInfrastructure,
  infrastructureLines,
  lostTunnelLines,
} from "./quarantine/infrastructure.ts";
import { listQuarantines, quarantineJson, quarantineTable } from "./quarantine/list.ts";
import { gapLines, impactLines, sharedAddressLines } from "./quarantine/report.ts";
import { findServingPods, servingPodLines } from "./quarantine/services.ts";
import { runChange } from "./run-change.ts";

interface QuarantineOptions extends ChangeOptions {
  readonly allow?: readonly string[];
  readonly release?: boolean;
  readonly free?: readonly string[];
  readonly list?: boolean;
  readonly expect?: number;
  readonly cutInfrastructure?: boolean;
}

/** `ringwall quarantine`: isolates workloads with admin-tier deny rules, or releases them. */
export function quarantineCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Denies all traffic to and from workloads in one commit, before any other rule, and " +
        "enforces them. That includes open connections, and all that a host forwards for " +
        "containers, VMs and routed networks. Every other workload denies their current " +
        "addresses too, so the quarantine holds if the host is compromised. Reports what it " +
        "cannot cut.\nWith a selector and without --expect, only reports the number of matches.",
    )
    .argument("[target]", "a workload id, or labels such as 'role=web zone=b'", readWorkloadName)
    .addOption(
      new Option(
        "--allow <source>",
        "a forensics host that may still connect: id, selector, address or prefix; repeatable",
      ).argParser((text, earlier: readonly string[] | undefined) => [
        ...(earlier ?? []),
        readWorkloadName(text),
      ]),
    )
    .addOption(
      new Option("--release", "lift the quarantine and restore the previous mode").conflicts([
        "allow",
        "cutInfrastructure",
      ]),
    )
    .addOption(
      new Option(
        "--free <address>",
        "stop denying a recorded address that has moved to another workload; repeatable",
      )
        .argParser((text, earlier: readonly string[] | undefined) => [...(earlier ?? []), text])
        .conflicts(["allow", "release", "expect", "cutInfrastructure"]),
    )
    .addOption(
      new Option(
        "--expect <count>",
        "expected number of matching workloads; fails on a mismatch",
      ).argParser(readCount),
    )
    .option(
      "--cut-infrastructure",
      "quarantine a host even if it or a guest runs the control plane, NATS or DNS",
    );
  addCommitOptions(command, { without: ["--expect-closed", "--owner"] });
  // --author may come from the environment, so it cannot be a conflict.
  const committing = command.options
    .map((option) => option.attributeName())
    .filter((name) => name !== "author");
  return command
    .addOption(new Option("--list", "list the quarantines").conflicts(committing))
    .action((target: string | undefined, options: QuarantineOptions, invoked: Command) =>
      withSession(context, invoked, (session) => {
        if ((target === undefined) !== (options.list === true)) {
          throw new OperatorError("usage", "pass either a workload id or selector, or --list");
        }
        if (target === undefined) return listQuarantines(session);
        if (options.free !== undefined) return freeAddresses(session, target, options);
        return (options.release === true ? release : isolate)(session, target, options);
      }),
    );
}

async function isolate(session: Session, target: string, options: QuarantineOptions) {
  const message = options.message ?? `quarantine ${target}`;
  const [statuses = [], isRendered, infrastructure] = await Promise.all([
    tryListStatus(await session.operator()),
    hasRenderer(await session.operator()),
    findInfrastructure(session.globals),
  ]);
  let isAnnounced = session.out.json;
  await commitEnforcing((readCurrentFleet) =>
    runChange(session, options, async (operator) => {
      const fleet = await readCurrentFleet(operator);
      const hosts = selectWorkloads(fleet, target);
      const quarantines = planQuarantines(fleet, hosts, options.allow ?? []);
      confirmCount(target, quarantines, options);
      const alsoCut = findImpact(fleet, quarantines, statuses);
      if (!isAnnounced) {
        const { keepConnections } = findQuarantineGaps(fleet, statuses, quarantines, isRendered);
        session.out.lines(impactLines(alsoCut, keepConnections.length === 0));
      }
      isAnnounced = true;
      const lost = lostTunnelLines(fleet, hosts);
      const needed = [...infrastructureLines(fleet, hosts, infrastructure), ...lost];
      if (needed.length > 0 && options.cutInfrastructure !== true)
        throw infrastructureError(needed);
      const files = await quarantineFiles(operator, fleet, quarantines, []);
      const report = (outcome: Outcome): Report => {
        for (const line of lost) session.out.warn(line);
        const notCut = findQuarantineGaps(
          fleet,
          statuses,
          quarantines,
          isRendered,
          outcome.modes.frozen,
        );
        const sharedAddresses = findSharedAddresses(fleet, quarantines);
        const servingPods = findServingPods(fleet, quarantines);
        const enforced = newlyEnforced(fleet, quarantines);
        const listed = quarantines.map(quarantineJson);
        return quarantineReport(outcome, `quarantined ${count(quarantines.length, "workload")}`, {
          data: { quarantines: listed, enforced, sharedAddresses, alsoCut, notCut, servingPods },
          details: [
            ...quarantineTable(session, fleet, quarantines),
            ...(enforced.length === 0
              ? []
              : [`enforced until released: ${formatIdList(enforced)}`]),
            ...sharedAddressLines(sharedAddresses).map(session.out.paint.yellow),
            "",
            ...servingPodLines(servingPods),
            ...gapLines(notCut),
          ],
        });
      };
      return { ...quarantineDraft(fleet, files, message), isolates: true, report };
    }),
  );
}

function quarantineDraft(
  { tree, registry }: FleetSnapshot,
  { puts, removals }: Pick<Change, "puts" | "removals">,
  message: string,
): Pick<Draft, "change" | "known"> {
  return {
    change: { base: tree, puts, removals, message, editsQuarantines: true },
    known: { records: registry.workloads },
  };
}

function newlyEnforced({ workloads }: FleetSnapshot, quarantines: readonly Quarantine[]): string[] {
  const ids = new Set(quarantines.map(({ workload }) => workload));
  return workloads
    .filter(({ workload, mode }) => ids.has(workload.id) && mode !== "enforced")
    .map(({ workload }) => workload.id);
}

function infrastructureError(lines: readonly string[]): OperatorError {
  return new OperatorError(
    "refused",
    "this would cut off the control plane, NATS or DNS; nothing was written",
    {
      lines: [...lines, "Agents that cannot reach another server would not get the release."],
      hint: "add --cut-infrastructure, and --confirm-within 10m as a safety net",
      data: { infrastructure: lines },
    },
  );
}

async function freeAddresses(session: Session, target: string, options: QuarantineOptions) {
  if (!isWorkloadId(target))
    throw new OperatorError("usage", "--free needs the id of one quarantined workload");
  const freed = [...new Set(options.free?.map(readFreedAddress))];
  const what = `${formatIdList(freed)} from the quarantine of ${target}`;
  const message = options.message ?? `free ${what}`;
  await runChange(session, options, async (operator) => {
    const fleet = await readFleet(operator);
    const quarantines = selectQuarantines(fleet, target).map((each) =>
      withoutAddresses(fleet, each, freed),
    );
    const files = await quarantineFiles(operator, fleet, quarantines, []);
    // Another quarantine may have recorded the same address.
    const others = findQuarantines(fleet.configuration).filter(
      ({ workload }) => workload !== target,
    );
    const sharedAddresses = findSharedAddresses(fleet, [...quarantines, ...others]);
    return {
      ...quarantineDraft(fleet, files, message),
      report: (outcome) =>
        quarantineReport(outcome, `freed ${what}`, {
          data: { freed, quarantines: quarantines.map(quarantineJson), sharedAddresses },
          details: [
            ...quarantineTable(session, fleet, quarantines),
            ...sharedAddressLines(sharedAddresses).map(session.out.paint.yellow),
          ],
        }),
    };
  });
}

async function release(session: Session, target: string, options: QuarantineOptions) {
  const message = options.message ?? `release ${target} from quarantine`;
  await runChange(session, options, async (operator) => {
    const fleet = await readFleet(operator);
    const quarantines = selectQuarantines(fleet, target);
    confirmCount(target, quarantines, options);
    const released = quarantines.map(({ workload }) => workload);
    const { unenforced, ...files } = await quarantineFiles(operator, fleet, [], released);
    const done = `released ${count(released.length, "workload")} (${formatIdList(released)})`;
    return {
      ...quarantineDraft(fleet, files, message),
      // Enforcement is sticky, so the commit must name the hosts whose unit merely loses its mode.
      weakens: ({ kept }) => kept.filter((id) => unenforced.includes(id)),
      report: (outcome) => quarantineReport(outcome, done, { data: { released } }),
    };
  });
}

/** Requires `--expect` for a selector. */
function confirmCount(
  target: string,
  quarantines: readonly Quarantine[],
  { expect, release, allow = [] }: QuarantineOptions,
): void {
  if (isWorkloadId(target) && expect === undefined) return;
  const flags =
    release === true ? " --release" : allow.map((text) => ` --allow '${text}'`).join("");
  const ids = quarantines.map(({ workload }) => workload);
  checkExpected(ids, expect, `ringwall quarantine '${target}'${flags}`);
}

function quarantineReport(
  { change: { puts, removals, dryRun }, commit }: Outcome,
  done: string,
  { data, details = [] }: Pick<Report, "data" | "details">,
): Report {
  const changed = [...puts, ...removals].map(({ layer, path }) => `${layer}/${path}`);
  const stored = changed.length === 0 ? "nothing changed: already " : "";
  return {
    data: { changed, ...data },
    lines: [dryRun ? `would have ${done}` : `${stored}${done}: ${commitText(commit)}`],
    details,
    closing: dryRun ? ["nothing was written (--dry-run)"] : [],
  };
}
