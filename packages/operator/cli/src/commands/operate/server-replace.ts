import { realpath } from "node:fs/promises";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf, OperatorError } from "@ringwall/basics";
import {
  type Bus,
  connectAsSystem,
  inspectServers,
  readPeers,
  removePeer,
  requireOtherCopies,
} from "@ringwall/bus/client";
import { findProgram, provideNatsServer, SERVER_DIRECTORY } from "@ringwall/installation";
import type { Root } from "@ringwall/keys";
import {
  natsUrl,
  omissionText,
  type Programs,
  parseAddress,
  planReplacement,
  type Replacement,
  serviceProgram,
  writeReplacement,
} from "@ringwall/server-setup";
import { hasQuorum, type ServerReport, serverProblemLines } from "@ringwall/wire";
import { connectOperator } from "../../connection/bus-operator.ts";
import { distributeAccounts } from "../../connection/distribute-accounts.ts";
import { stopIfInterrupted } from "../../connection/interruption.ts";
import { requireRoot } from "../../input/root-keys.ts";
import type { Session } from "../../session.ts";

const POLL_INTERVAL_MS = 1000;

/** Options of `ringwall server replace`. */
export interface ReplaceOptions {
  readonly dir: string;
  readonly prepare?: boolean;
  /** In seconds. */
  readonly wait: number;
}

/** `ringwall server replace`. Without `next`, the server is reinstalled at its address. */
export async function replaceServer(
  session: Session,
  former: string,
  next: string | undefined,
  options: ReplaceOptions,
): Promise<void> {
  const { out, globals, interrupted } = session;
  const directory = resolve(options.dir);
  const plan = await planReplacement(directory, parseAddress(former), parseAddress(next ?? former));
  await requireRoot(join(directory, "keys"));
  // The former server may still run, and must not be the one that is asked.
  const url = globals.natsUrl ?? natsUrl(plan.survivors.map(({ address }) => address));
  const admin = {
    ...globals,
    context: join(directory, "keys", "admin"),
    natsUrl: url,
    prefix: plan.settings.prefix,
  };
  {
    await using operator = await connectOperator(admin, out, interrupted);
    requireSurvivors(plan, (await inspectServers(operator.bus, { signal: interrupted })).report);
    await requireOtherCopies(operator.bus, plan.former.name);
  }
  await stopIfInterrupted(interrupted);
  const { root, folder, omissions } = await writeReplacement(plan, () =>
    findPrograms(session, plan),
  );
  // The new server's services may have keys that the running servers do not know yet.
  const required = plan.survivors.map(({ name }) => name);
  await distributeAccounts(session, { directory: join(directory, "keys"), root, url, required });
  for (const omission of omissions)
    out.warn(`not copied to the new server: ${omissionText(omission)}`);
  const copy = [
    `Copy this folder to ${SERVER_DIRECTORY} on ${plan.next.name}, and start it:`,
    `  ${folder}`,
  ];
  const result = { former: plan.former.name, server: plan.next.name, folder };
  if (options.prepare === true) {
    out.result({ ...result, isCurrent: false }, () => [
      ...copy,
      "Then run this command again without --prepare.",
    ]);
    return;
  }
  await using operator = await connectOperator(admin, out, interrupted);
  const summary = await handOver(session, plan, {
    bus: operator.bus,
    root,
    url,
    copy,
    seconds: options.wait,
  });
  out.result({ ...result, isCurrent: true }, () => [
    `${plan.next.name} has every replica; ${summary}`,
  ]);
}

/** Throws OperatorError `refused` unless the other two servers hold everything between them. */
function requireSurvivors({ former, survivors }: Replacement, report: ServerReport): void {
  const isCurrent = (name: string) =>
    report.servers.includes(name) &&
    report.problems.every(({ server, kind }) => server !== name || kind === "clock");
  if (hasQuorum(report) && survivors.every(({ name }) => isCurrent(name))) return;
  const names = survivors.map(({ name }) => name).join(" and ");
  throw new OperatorError(
    "refused",
    `${former.name} can be replaced only while ${names} are current`,
    {
      lines: serverProblemLines(report),
      hint: "repair them first; see `ringwall doctor`",
    },
  );
}

async function findPrograms(
  { context, out }: Session,
  { template, settings }: Replacement,
): Promise<Programs> {
  const program = (name: "control-plane" | "ringwall") =>
    serviceProgram(process.execPath, findProgram(name));
  const nats = await provideNatsServer(context.environment, (text) => out.note(text));
  const { consoleVariables: variables } = settings;
  return {
    natsServer: await realpath(nats.path),
    systemd: template.hasUnits
      ? {
          directory: SERVER_DIRECTORY,
          controlPlane: program("control-plane"),
          cli: program("ringwall"),
        }
      : undefined,
    keptConsole:
      variables === undefined
        ? undefined
        : { variables, program: template.hasUnits ? program("ringwall") : undefined },
  };
}

interface HandOver {
  readonly bus: Bus;
  readonly root: Root;
  readonly url: string;
  /** What to tell the user while the new server has not joined. */
  readonly copy: readonly string[];
  readonly seconds: number;
}

/** Repeats `advance` until the new server is current. Returns the summary of the cluster. */
async function handOver(
  { out, globals, interrupted }: Session,
  plan: Replacement,
  { bus, root, url, copy, seconds }: HandOver,
): Promise<string> {
  const system = await connectAsSystem(url, root, Date.now(), globals);
  const deadlineMs = performance.now() + seconds * 1000;
  const said = new Set<string>();
  try {
    for (;;) {
      const step = await advance(plan, bus, system, interrupted).catch((error: unknown): Step => {
        if (error instanceof OperatorError) throw error;
        // A change of members causes elections, so requests may fail for a while.
        return { state: "moving", text: messageOf(error) };
      });
      if (step.state === "done") return step.text;
      const hint = "run the command again to continue";
      if (interrupted.aborted) throw new OperatorError("interrupted", "interrupted", { hint });
      if (performance.now() > deadlineMs) {
        throw new OperatorError(
          "not-converged",
          `${plan.next.name} is not current after ${seconds} s`,
          { lines: [step.text], hint },
        );
      }
      for (const line of [...(step.state === "absent" ? copy : []), `waiting: ${step.text}`]) {
        if (!said.has(line)) out.note(line);
        said.add(line);
      }
      await sleep(POLL_INTERVAL_MS);
    }
  } finally {
    await system.close();
  }
}

interface Step {
  readonly state: "absent" | "moving" | "done";
  readonly text: string;
}

/** Takes the next step that the cluster's state allows. */
async function advance(
  plan: Replacement,
  bus: Bus,
  system: Bus,
  signal: AbortSignal,
): Promise<Step> {
  const { former, next, survivors } = plan;
  const stateOf = await readPeers(system);
  if (stateOf(next.name) !== "current")
    return { state: "absent", text: `${next.name} has not joined the cluster` };
  const { report } = await inspectServers(bus, { signal });
  if (former.name !== next.name && stateOf(former.name) !== "absent") {
    // The new server is empty, so the other two are then the only ones with the data.
    if (!hasQuorum(report)) return { state: "moving", text: report.summary };
    requireSurvivors(plan, report);
    await removePeer(system, former.name);
    return { state: "moving", text: `removed ${former.name}; NATS moves its replicas` };
  }
  const wanted = [next, ...survivors].map(({ name }) => name).sort();
  const faults = report.problems.filter(({ kind }) => kind !== "clock").map(({ detail }) => detail);
  if (report.servers.join() !== wanted.join())
    return { state: "moving", text: `the replicas are on ${report.servers.join(", ")}` };
  return {
    state: report.quorum === "ok" && faults.length === 0 ? "done" : "moving",
    text: faults[0] ?? report.summary,
  };
}
