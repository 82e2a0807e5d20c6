import { create } from "@bufbuild/protobuf";
import { candidatesOf, cidrOf, type FlowDirection, flowDataOf } from "@ringwall/analysis";
import {
  type Configuration,
  containsCidr,
  effectiveWorkload,
  type InventoryIndex,
  indexInventory,
} from "@ringwall/policy";
import { type Flow, type FlowParty, FlowPartySchema, type FlowRecord } from "@ringwall/wire";
import type { Observer } from "../estate/address-history.ts";
import type { RegistryView } from "../estate/registry-view.ts";

/**
 * Attributes each remote address in one direction of a page to workloads or an address group. Addresses get
 * reassigned, so an attribution from the day's previous record is kept, and later holders are added
 * as further candidates.
 */
export class SourceAttributor {
  readonly #registry: RegistryView;
  readonly #observer: Observer;
  readonly #configuration: Configuration;
  readonly #inventory: InventoryIndex;
  /** Attributions in the previous record, by source prefix. */
  readonly #previous = new Map<string, FlowParty>();
  readonly #previousUntilS: number;
  readonly #attributed = new Map<string, FlowParty>();

  constructor(
    estate: RegistryView,
    configuration: Configuration,
    before: FlowRecord | undefined,
    direction: FlowDirection,
    site: string,
  ) {
    this.#observer = { site, isOutbound: direction === "outbound" };
    this.#registry = estate;
    this.#configuration = configuration;
    this.#inventory = indexInventory(configuration, (id) => estate.get(id));
    this.#previousUntilS = Number(before?.page?.untilUnixS ?? 0n);
    const data = before && flowDataOf(before, direction);
    for (const [at, { source, prefixLength }] of data?.flows.entries() ?? []) {
      const party = before?.parties[data?.flowParties[at] ?? 0];
      if (party !== undefined) this.#previous.set(cidrOf(source, prefixLength), party);
    }
  }

  /** Returns a workload's effective labels. Empty for an unknown workload. */
  labelsOf(id: string): Readonly<Record<string, string>> {
    const workload = this.#registry.lastKnown(id);
    return workload === undefined ? {} : effectiveWorkload(this.#inventory, workload).labels;
  }

  /** Returns the party of each flow. Flows with the same source share one object. */
  attribute(flows: readonly Flow[]): readonly FlowParty[] {
    const times = new Map<string, { fromS: number; toS: number }>();
    const cidrs = flows.map(({ source, prefixLength }) => cidrOf(source, prefixLength));
    for (const [at, { firstUnixS, lastUnixS }] of flows.entries()) {
      const cidr = cidrs[at] ?? "";
      const known = times.get(cidr);
      times.set(cidr, {
        fromS: Math.min(known?.fromS ?? Number.POSITIVE_INFINITY, Number(firstUnixS)),
        toS: Math.max(known?.toS ?? 0, Number(lastUnixS)),
      });
    }
    for (const [cidr, { fromS, toS }] of times)
      this.#attributed.set(cidr, this.#party(cidr, fromS, toS));
    return cidrs.map((cidr) => this.#attributed.get(cidr) ?? UNKNOWN_PARTY);
  }

  #party(cidr: string, fromS: number, toS: number): FlowParty {
    const stored = this.#previous.get(cidr);
    // Retry an unattributed source: a workload may have called before its registration was read.
    const former = stored?.workload === "" && stored.others.length === 0 ? undefined : stored;
    // The previous record already covers this period.
    if (former !== undefined && toS <= this.#previousUntilS) return former;
    const sinceS = former === undefined ? fromS : Math.max(fromS, this.#previousUntilS);
    const { ids, isSure } = this.#registry.addresses.holders(cidr, sinceS, toS, this.#observer);
    const known = former === undefined ? [] : candidatesOf(former);
    const added = ids
      .filter((id) => known.every(({ workload }) => workload !== id))
      .map((workload) => create(FlowPartySchema, { workload, labels: this.labelsOf(workload) }));
    // A workload that had the address both then and now is assumed to have had it throughout.
    const isSame = ids.some((id) => known.some(({ workload }) => workload === id));
    const isNobody = !isSure && !isSame && known.every(({ workload }) => workload !== "");
    const nobody = isNobody ? [create(FlowPartySchema, { addressGroup: this.#group(cidr) })] : [];
    const [first = UNKNOWN_PARTY, ...others] = [...known.map(withoutOthers), ...added, ...nobody];
    return others.length === 0 ? first : create(FlowPartySchema, { ...first, others });
  }

  /** Returns the address group with the longest prefix match. Ties go to the first by name. */
  #group(cidr: string): string {
    let best = { name: "", length: -1 };
    for (const { name, cidrs } of this.#configuration.addressGroups) {
      for (const prefix of cidrs) {
        const length = Number(prefix.split("/")[1] ?? 128);
        if (length > best.length && containsCidr(prefix, cidr)) best = { name, length };
      }
    }
    return best.name;
  }
}

const UNKNOWN_PARTY = create(FlowPartySchema);

function withoutOthers(party: FlowParty): FlowParty {
  return party.others.length === 0 ? party : create(FlowPartySchema, { ...party, others: [] });
}
