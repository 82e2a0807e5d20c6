import { readFile } from "node:fs/promises";
import type { SessionStatus } from "@ringwall/agent";
import { isLinkGap, NODE_ATTRIBUTE } from "@ringwall/wire";
import type { Guests } from "./guests.ts";

/** Returns the id that the kubelet publishes as `status.nodeInfo.bootID`, or "" if it is unreadable. */
export async function readBootId(): Promise<string> {
  return (await readFile("/proc/sys/kernel/random/boot_id", "utf8").catch(() => "")).trim();
}

interface NodeState {
  readonly canRejoin: boolean;
  readonly bootId: string;
  readonly guests: Guests | undefined;
  readonly status: Pick<SessionStatus, "installed" | "version" | "detail"> | undefined;
}

/** Returns what the registrar needs to remove a node's start-up taint, and later the node. */
export function nodeAttributes(state: NodeState): Record<string, string> {
  const { canRejoin, bootId, guests, status } = state;
  const attributes: Record<string, string> = canRejoin ? { [NODE_ATTRIBUTE.rejoins]: "true" } : {};
  if (guests === undefined || !guests.takesPods) return attributes;
  attributes[NODE_ATTRIBUTE.pods] = guests.source;
  if (guests.checksSources) attributes[NODE_ATTRIBUTE.checksSources] = "true";
  const reason = whyUnprotected(guests, status);
  if (reason === undefined) attributes[NODE_ATTRIBUTE.protectedBoot] = bootId;
  else attributes[NODE_ATTRIBUTE.unprotected] = reason;
  return attributes;
}

function whyUnprotected(guests: Guests, status: NodeState["status"]): string | undefined {
  if (!status?.installed || status.version === 0n || status.detail !== "") {
    return "its agent has not installed the node's policy";
  }
  const { problem, gaps } = guests.enforcer.status();
  if (guests.enforcer.table === undefined || problem !== "" || gaps?.some(isLinkGap)) {
    return "its pods' rules are not in force; see its agent's log";
  }
  const startsOpen = guests.source === "registry" && guests.closedNetworks.length === 0;
  return startsOpen ? "its container runtime reports no pod addresses over NRI" : undefined;
}
