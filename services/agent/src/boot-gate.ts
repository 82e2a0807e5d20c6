import { isAbsolute } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import {
  type AgentLog,
  BootGate,
  type BootGateOptions,
  runtimeDirectoryOf,
  type SessionStatus,
  turnOffBootGate,
} from "@ringwall/agent";
import { AgentError, messageOf } from "@ringwall/basics";
import type { GuestOptions } from "./guest-options.ts";
import type { Guests } from "./guests.ts";
import type { AgentOptions } from "./options.ts";

const SYNC_MS = { urgent: 500, idle: 10_000 };

/** The options of the boot gate that come from flags and variables. */
export type BootGateSettings = Pick<BootGateOptions, "directories" | "shell" | "exemptNamespaces">;

/** Returns undefined if the gate is off. Throws AgentError `option-invalid`. */
export function readBootGateSettings(
  own: AgentOptions,
  guestOptions: GuestOptions | undefined,
  environment: Readonly<Record<string, string | undefined>>,
): BootGateSettings | undefined {
  if (own.bootGate === "no") return undefined;
  if (own.pods === "off" || guestOptions === undefined) {
    throw new AgentError("option-invalid", "--boot-gate yes needs --pods");
  }
  const paths = {
    "--cni-config-dir": own.cniConfigDir,
    "--cni-bin-dir": own.cniBinDir,
    "--state-dir": own.stateDir,
  };
  for (const [flag, path] of Object.entries(paths)) {
    if (isAbsolute(path)) continue;
    const message = `${flag} is "${path}", but --boot-gate yes needs an absolute path`;
    throw new AgentError("option-invalid", message);
  }
  const ownNamespace = environment.RINGWALL_POD_NAMESPACE || [];
  return {
    directories: {
      config: own.cniConfigDir,
      bin: own.cniBinDir,
      state: own.stateDir,
      runtime: runtimeDirectoryOf(environment),
      proc: "/proc",
    },
    shell: own.nodeShell,
    exemptNamespaces: [...new Set([...guestOptions.exemptNamespaces].concat(ownNamespace))],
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

/** Keeps the gate current until `signal` aborts, and calls `synced` after each round. `stopped` resolves after the last one. */
export function runBootGate(
  options: BootGateOptions,
  synced: () => void,
  signal: AbortSignal,
): { readonly gate: BootGate; readonly stopped: Promise<void> } {
  const gate = new BootGate(options);
  const run = async () => {
    while (!signal.aborted) {
      await gate.sync();
      synced();
      const waitMs = gate.isUrgent ? SYNC_MS.urgent : SYNC_MS.idle;
      await delay(waitMs, undefined, { signal }).catch(() => undefined);
    }
  };
  return { gate, stopped: run() };
}

/** Turns off the gate of an earlier process. Never rejects: the policies must still be installed. */
export async function retireBootGate(stateDir: string, log: AgentLog): Promise<void> {
  try {
    if (await turnOffBootGate(stateDir)) log("info", "turned off the boot gate", {});
  } catch (thrown) {
    const fields = { reason: messageOf(thrown) };
    log("error", "cannot turn off the boot gate; it will delay pods after a reboot", fields);
  }
}
