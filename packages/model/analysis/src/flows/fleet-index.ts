import { packetCidr } from "@ringwall/addresses";
import type { RecordingWorkload } from "../connections/recorded-callers.ts";

/** Label values by key. */
export type Labels = Readonly<Record<string, string>>;

/** A workload with its effective labels. */
export interface Labelled extends Pick<RecordingWorkload, "host" | "local" | "isDeleted"> {
  readonly id: string;
  readonly labels: Labels;
  readonly addresses: readonly string[];
  /** The prefixes from which the workload's guests get their addresses. Default: none. */
  readonly guestNetworks?: readonly string[];
}

/** Finds workloads by labels or by network without scanning the fleet for each question. */
export class FleetIndex {
  readonly #workloads: readonly Labelled[];
  readonly #byId: ReadonlyMap<string, Labelled>;
  readonly #byLabel: ReadonlyMap<string, readonly { readonly workload: Labelled }[]>;
  /** Workloads by network, built on demand for each prefix length. */
  readonly #byLength = new Map<string, ReadonlyMap<string, readonly { readonly id: string }[]>>();
  /** Guest networks by prefix length, and those of each length masked to another. Built on demand. */
  #guestNetworks: ReadonlyMap<string, readonly string[]> | undefined;
  readonly #maskedGuestNetworks = new Map<string, ReadonlySet<string>>();

  constructor(workloads: readonly Labelled[]) {
    this.#workloads = workloads;
    this.#byId = new Map(workloads.map((each) => [each.id, each]));
    const labels = workloads.flatMap((workload) =>
      labelTexts(workload.labels).map((label) => ({ label, workload })),
    );
    this.#byLabel = Map.groupBy(labels, ({ label }) => label);
  }

  /** Returns a workload's current labels, or undefined if the workload is gone. */
  labelsOf(id: string): Labels | undefined {
    return this.#byId.get(id)?.labels;
  }

  /** Returns the ids of the workloads that have all of these labels. */
  withLabels(labels: Labels): readonly string[] {
    const lists = labelTexts(labels).map((label) => this.#byLabel.get(label) ?? []);
    const [shortest = []] = lists.sort((a, b) => a.length - b.length);
    const wanted = Object.entries(labels);
    return shortest
      .filter(({ workload }) => wanted.every(([key, value]) => workload.labels[key] === value))
      .map(({ workload }) => workload.id);
  }

  /** Returns the ids of the workloads that have an address in this network. */
  inNetwork(cidr: string): readonly string[] {
    const network = packetCidr(cidr);
    const [, length = ""] = network.split("/");
    const networks = this.#byLength.get(length) ?? this.#networksOf(length);
    this.#byLength.set(length, networks);
    return (networks.get(network) ?? []).map(({ id }) => id);
  }

  /** True if a workload has an address in this network, or the next guest of a workload may get one. */
  mayHaveWorkloads(cidr: string): boolean {
    if (this.inNetwork(cidr).length > 0) return true;
    const [address, length] = packetCidr(cidr).split("/");
    this.#guestNetworks ??= Map.groupBy(
      this.#workloads.flatMap(({ guestNetworks = [] }) => guestNetworks.map(packetCidr)),
      (network) => network.split("/")[1] ?? "",
    );
    // Two prefixes overlap if they are equal at the shorter length.
    return [...this.#guestNetworks].some(([own, networks]) => {
      const shorter = Math.min(Number(own), Number(length));
      const key = `${own} ${shorter}`;
      const masked =
        this.#maskedGuestNetworks.get(key) ??
        new Set(networks.map((each) => packetCidr(`${each.split("/")[0]}/${shorter}`)));
      this.#maskedGuestNetworks.set(key, masked);
      return masked.has(packetCidr(`${address}/${shorter}`));
    });
  }

  #networksOf(length: string) {
    const members = this.#workloads.flatMap(({ id, addresses }) =>
      addresses.map((address) => ({
        id,
        network: packetCidr(`${packetCidr(address).split("/")[0]}/${length}`),
      })),
    );
    return Map.groupBy(members, ({ network }) => network);
  }
}

function labelTexts(labels: Labels): string[] {
  return Object.entries(labels).map(([key, value]) => `${key}=${value}`);
}
