import { document } from "../../support/chaos/estate.ts";
import type { Document, Reported } from "../../support/plane/operator.ts";

const ADDRESSES_PER_WORKLOAD = 250;

/** A ruleset by which the workloads of one app admit those of another. */
export function admits(app: string, peer: string, port = 53): Document {
  const entries = [{ protocol: "udp", ports: [String(port)] }];
  const rules = [{ name: "in", peers: [{ workloads: { app: [peer] } }], entries }];
  return document("ruleset", app, { kind: "Ruleset", scope: { app: [app] }, rules });
}

export function workload(id: string, app: string, ...addresses: string[]): Reported {
  return { id, labels: { app }, addresses };
}

/** A few workloads of the app `pod` whose addresses stand in for `pods` pods. */
export function crowd(pods: number): Reported[] {
  return Array.from({ length: pods / ADDRESSES_PER_WORKLOAD }, (_, net) => {
    const hosts = Array.from(
      { length: ADDRESSES_PER_WORKLOAD },
      (_, n) => `10.${net >> 8}.${net & 255}.${n + 1}`,
    );
    return workload(`crowd-${net}`, "pod", ...hosts);
  });
}

/** The n-th address outside the crowd. */
export function newAddress(n: number): string {
  return `10.2.${n >> 8}.${n & 255}`;
}
