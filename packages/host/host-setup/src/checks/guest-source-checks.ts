import { readFileSync, statSync } from "node:fs";
import { NRI_SOCKET, parseGuestsFile } from "@ringwall/agent";
import { count, messageOf } from "@ringwall/basics";
import { agentSetting, type Variables } from "../agent-settings.ts";
import { type Check, fail, ok, warn } from "./check.ts";

export const WITHOUT_NRI = "a new pod is open until the registry has its address";
export const ENABLE_NRI = "enable NRI, which needs at least containerd 2.1 or CRI-O 1.32";

/** Checks the source from which this host's agent takes its guests' addresses, if it has one. */
export function guestSourceChecks(environment: Variables): readonly Check[] {
  const file = agentSetting(environment, "RINGWALL_GUESTS");
  const pods = agentSetting(environment, "RINGWALL_PODS") || "off";
  const socket = agentSetting(environment, "RINGWALL_NRI_SOCKET") || NRI_SOCKET;
  return [
    ...(file === "" ? [] : [checkGuestsFile(file)]),
    ...(pods === "off" ? [] : [checkPodSource(pods, socket)]),
  ];
}

function checkGuestsFile(path: string): Check {
  const subject = "guests file";
  try {
    const guests = parseGuestsFile(path, readFileSync(path));
    return ok(subject, `${path} lists ${count(guests.length, "guest")}`);
  } catch (error) {
    return fail(subject, messageOf(error), "fix the file; the agent then reloads it");
  }
}

function checkPodSource(pods: string, socket: string): Check {
  const subject = "pod addresses";
  if (pods === "registry") return warn(subject, WITHOUT_NRI, "set RINGWALL_PODS=auto to use NRI");
  try {
    if (statSync(socket, { throwIfNoEntry: false })?.isSocket()) {
      return ok(subject, `NRI socket ${socket}`);
    }
  } catch (error) {
    return warn(subject, messageOf(error), "run doctor as root");
  }
  return fail(subject, `no NRI socket at ${socket}`, ENABLE_NRI);
}
