/** The oldest releases that this one works with, and how to recognize a program that is older. */
import type { ServiceStatusResponse, WorkloadStatus } from "./gen/ringwall/v1/status_pb.ts";

const OLDEST_SERVICE = "0.9.0";
const OLDEST_AGENT = "0.8.0";

/** Describes the release of a service instance that is not supported. Undefined for any other. */
export function unsupportedServiceText({
  release,
}: Pick<ServiceStatusResponse, "release">): string | undefined {
  if (!isBefore(release, OLDEST_SERVICE)) return undefined;
  return `running ${release === "" ? "an unsupported release" : `unsupported release ${release}`}`;
}

/**
 * True for Ringwall's own agent of a release that is not supported. Other agents number their versions
 * as they like, so only one with the fact `kernel` counts, which the protocol's reference does not list.
 * That is a guess, and must never keep a policy from an agent.
 */
export function isUnsupportedAgent({
  agentVersion,
  facts,
}: Pick<WorkloadStatus, "agentVersion" | "facts">): boolean {
  return (
    facts.kernel !== undefined &&
    /^\d+\.\d+\.\d+$/.test(agentVersion) &&
    isBefore(agentVersion, OLDEST_AGENT)
  );
}

function isBefore(release: string, oldest: string): boolean {
  const parts = release.split(".").map((part) => Number.parseInt(part, 10) || 0);
  const differences = oldest.split(".").map((part, at) => (parts[at] ?? 0) - Number(part));
  return (differences.find((difference) => difference !== 0) ?? 0) < 0;
}
