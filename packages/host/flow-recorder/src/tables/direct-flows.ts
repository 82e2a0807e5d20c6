import type { LiveTable, PublishedPort } from "@ringwall/nftables";
import { flowSetNames } from "./inbound-layout.ts";
import {
  addEntry,
  type FlowTableEntry,
  type FlowTableReading,
  formatFlowKey,
  formatPortKey,
  parseElement,
  parseEntry,
} from "./parse-flow-table.ts";
import { FAMILIES } from "./recording-layout.ts";

/** Returns the host's port that leads to a container's, if one does. */
export type PublishedPortOf = (target: Omit<PublishedPort, "hostPort">) => number | undefined;

/** Adds the direct calls to containers to a host's flows, each under the port by which its rules judge it. */
export class DirectFlows {
  readonly #publishedPortOf: PublishedPortOf;
  /** An entry outlasts its container, so it keeps its port until it counts another call. */
  #known: ReadonlyMap<string, FlowTableEntry> = new Map();

  constructor(publishedPortOf: PublishedPortOf) {
    this.#publishedPortOf = publishedPortOf;
  }

  addTo(reading: FlowTableReading, live: LiveTable): FlowTableReading {
    const calls = entriesOf(live, "direct");
    const before = this.#known;
    this.#known = new Map(
      calls.map(({ id, address, flow }) => {
        const known = before.get(id);
        const current = () => this.#publishedPortOf({ ...flow, address }) ?? flow.port;
        return [id, { ...flow, port: known?.packets === flow.packets ? known.port : current() }];
      }),
    );
    if (calls.length === 0) return reading;
    const members = new Map(reading.members.map((member) => [formatFlowKey(member), member]));
    for (const flow of this.#known.values()) addEntry(members, flow);
    const answered = new Map(reading.answered);
    for (const { id, flow } of entriesOf(live, "directAnswered")) {
      const key = formatFlowKey(this.#known.get(id) ?? flow);
      answered.set(key, Math.min(flow.idleS, answered.get(key) ?? flow.idleS));
    }
    const published = new Set(this.#known.values().map(formatPortKey));
    return {
      ...reading,
      members: [...members.values()],
      answered,
      published: published.union(reading.published ?? new Set()),
    };
  }
}

function entriesOf(
  live: LiveTable,
  kind: "direct" | "directAnswered",
): { id: string; address: string; flow: FlowTableEntry }[] {
  return FAMILIES.flatMap(({ id, bits, length }) =>
    (["near", "far"] as const).flatMap((distance) =>
      (live.members.get(flowSetNames(distance, id)[kind]) ?? []).flatMap((member) => {
        const address = String(parseElement(member)[0][3]);
        const flows = parseEntry(member, distance === "near" ? bits : length);
        return flows.map((flow) => ({ id: `${formatFlowKey(flow)} ${address}`, address, flow }));
      }),
    ),
  );
}
