import { addressBytes, DAY_S } from "@ringwall/analysis";
import { type CallRequestInit, WorkloadSource } from "@ringwall/wire";
import { APP, type Ring } from "../../support/ring.ts";

/** Keeps the numbers in names and addresses at four digits, so that every rollout has the same size. */
export const FIRST_NUMBER = 1000;
const TCP = 6;

/** The report of a pod. */
export interface Pod {
  readonly id: string;
  readonly source: WorkloadSource;
  readonly host: string;
  readonly instance: string;
  readonly labels: Record<string, string>;
  readonly addresses: string[];
  readonly services: string[];
}

/**
 * Returns the ring's pods after a rollout. IPv4 addresses are reused. Names, instances, IPv6 addresses
 * and the template hash are new, and each pod has a label value of its own, as in a Job.
 */
export function podsOf(ring: Ring, revision: number): Pod[] {
  const hash = `7d9f8${generatedSuffix(revision)}`;
  return ring.workloads().map(({ labels, addresses, host = "" }, index) => {
    const name = `${labels.app}-${hash}-${generatedSuffix(index)}`;
    return {
      id: `payments_${name}`,
      source: WorkloadSource.KUBERNETES,
      host,
      instance: `uid-${name}`,
      labels: { ...labels, "pod-template-hash": hash, "job-name": name },
      addresses: [...addresses, `fd00::${revision}:${FIRST_NUMBER + index}`],
      services: [`payments/${labels.app}`],
    };
  });
}

/** Returns the flow pages of deleted pods. Each pod talked to the next application, in both families. */
export function lastPages(
  pods: readonly Pod[],
  nowS: number,
): (CallRequestInit<"flow.store"> & { id: string })[] {
  const [from, until] = [BigInt(nowS - 1), BigInt(nowS)];
  return pods.map(({ id, host }, index) => {
    const peer = pods[(index + APP) % pods.length];
    const flows = (peer?.addresses ?? []).map(addressBytes).map((source) => ({
      source,
      prefixLength: 8 * source.length,
      protocol: TCP,
      port: 443,
      connections: 1n,
      firstUnixS: from,
      lastUnixS: from,
    }));
    const guestPage = {
      day: Math.floor(nowS / DAY_S),
      id: until,
      parts: 1,
      fromUnixS: from,
      outboundFromUnixS: from,
      untilUnixS: until,
      run: { sinceUnixS: from, endUnixS: until },
      flows,
      outboundFlows: flows,
    };
    return { id, workload: id, host, guestPage };
  });
}

/** Spells a number in five of the characters that Kubernetes uses for generated names. */
function generatedSuffix(number: number): string {
  return String(number)
    .padStart(5, "0")
    .replace(/\d/g, (digit) => "bcdfghjklm".charAt(Number(digit)));
}
