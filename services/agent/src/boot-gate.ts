import { isAbsolute } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import {
  type AgentLog,
  GateInstaller,
  type GateInstallerOptions,
  GateOpener,
  runtimeDirectoryOf,
  type SessionStatus,
  turnOffBootGate,
} from "@ringwall/agent";
import { AgentError, messageOf } from "@ringwall/basics";
import type { ServiceOptions } from "@ringwall/bus";
import { startTelemetry } from "@ringwall/telemetry";
import { BOOT_GATE_CAUSES, type BootGateState } from "@ringwall/wire";
import { readGuestOptions } from "./guest-options.ts";
import type { Guests } from "./guests.ts";
import type { AgentOptions } from "./options.ts";

const SYNC_MS = { urgent: 500, idle: 10_000 };

/** The options of the boot gate that come from flags and variables. */
export interface BootGateSettings
  extends Pick<GateInstallerOptions, "directories" | "shell" | "exemptNamespaces"> {
  readonly role: AgentOptions["bootGate"];
}

/** What the boot gate needs from the agent. */
export interface BootGateDeps {
  readonly log: AgentLog;
  readonly areRulesLoaded: () => Promise<boolean>;
  /** Called after each check. `problem` says why pods would not wait after a reboot. */
  readonly checked: (problem: string | undefined) => void;
  readonly signal: AbortSignal;
}

/** An agent's boot gate. `stopped` resolves after its last check. */
export interface RunningBootGate {
  readonly gate: { readonly state: BootGateState };
  readonly stopped: Promise<unknown>;
}

/** Throws AgentError `option-invalid`. */
export function readBootGateSettings(
  own: AgentOptions,
  environment: Readonly<Record<string, string | undefined>>,
): BootGateSettings {
  const role = own.bootGate;
  if (role !== "no" && role !== "install" && own.pods === "off")
    throw new AgentError("option-invalid", `--boot-gate ${role} needs --pods`);
  const paths = {
    "--cni-config-dir": own.cniConfigDir,
    "--cni-bin-dir": own.cniBinDir,
    "--state-dir": own.stateDir,
  };
  for (const [flag, path] of Object.entries(paths)) {
    if (role === "no" || isAbsolute(path)) continue;
    const message = `${flag} is "${path}", but --boot-gate ${role} needs an absolute path`;
    throw new AgentError("option-invalid", message);
  }
  // The installer has no source of pods, and so must not look for the NRI socket.
  const guestOptions = readGuestOptions(role === "install" ? { ...own, pods: "nri" } : own);
  const exempt = new Set(guestOptions?.exemptNamespaces);
  if (environment.RINGWALL_POD_NAMESPACE) exempt.add(environment.RINGWALL_POD_NAMESPACE);
  return {
    role,
    directories: {
      config: own.cniConfigDir,
      bin: own.cniBinDir,
      state: own.stateDir,
      runtime: runtimeDirectoryOf(environment),
      proc: "/proc",
    },
    shell: own.nodeShell,
    exemptNamespaces: [...exempt],
  };
}

/**
 * True if the kernel has the rules that decide about a new pod. Without the node's policy, the guests'
 * table is built too, but closes nothing.
 */
export async function areRulesLoaded(
  { enforcer }: Pick<Guests, "enforcer">,
  status: Pick<SessionStatus, "installed" | "version"> | undefined,
): Promise<boolean> {
  if (!status?.installed || status.version === 0n) return false;
  // The node's policy can have queued an install that closes pods without a policy.
  await enforcer.settled();
  // The registry's addresses need the control plane, and a new pod is not among them anyway.
  const isCurrent = enforcer.source === "registry" || enforcer.outdatedReason === "";
  return enforcer.table !== undefined && isCurrent;
}

/** Runs an agent's boot gate until `signal` aborts. If it is off, turns off that of an earlier process. */
export async function startBootGate(
  settings: BootGateSettings,
  deps: BootGateDeps,
): Promise<RunningBootGate | undefined> {
  const { log, checked, signal } = deps;
  if (settings.role === "no") return retire(settings, log);
  const gate = new GateOpener({ ...settings, ...deps });
  const loops = [keepSynced(gate, signal, () => checked(describeProblem(gate.state)))];
  if (settings.role === "yes")
    loops.push(keepSynced(new GateInstaller({ ...settings, log }), signal));
  return { gate, stopped: Promise.all(loops) };
}

/** Runs `--boot-gate install`, which is no agent, until `signal` aborts. */
export async function runGateInstaller(
  { own, instance, processEnvironment: environment }: ServiceOptions<AgentOptions>,
  signal: AbortSignal,
): Promise<void> {
  const settings = readBootGateSettings(own, environment);
  const telemetry = await startTelemetry({ service: "agent", instance, environment });
  const log: AgentLog = (level, message, fields) =>
    telemetry.perform({ kind: "log", level, message, fields });
  log("info", "installing the boot gate once this node's agent has its rules", {});
  await keepSynced(new GateInstaller({ ...settings, log }), signal);
  await telemetry.shutdown();
}

function describeProblem(state: BootGateState): string | undefined {
  if (state === "active") return undefined;
  const { reason, fix = "require the NRI plugin" } = BOOT_GATE_CAUSES[state];
  return `${reason}; ${fix}`;
}

async function keepSynced(
  part: GateOpener | GateInstaller,
  signal: AbortSignal,
  synced?: () => void,
): Promise<void> {
  while (!signal.aborted) {
    await part.sync();
    synced?.();
    const waitMs = part.isUrgent ? SYNC_MS.urgent : SYNC_MS.idle;
    await delay(waitMs, undefined, { signal }).catch(() => undefined);
  }
}

/** Never rejects: the policies must still be installed. */
async function retire({ directories }: BootGateSettings, log: AgentLog): Promise<undefined> {
  try {
    if (await turnOffBootGate(directories)) log("info", "turned off the boot gate", {});
  } catch (thrown) {
    const fields = { reason: messageOf(thrown) };
    log("error", "cannot turn off the boot gate; it will delay pods after a reboot", fields);
  }
}
