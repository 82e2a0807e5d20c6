import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { filesOfRepo } from "@ringwall/cli";
import { readEstateFile, type Target } from "@ringwall/devenv";
import { readRow } from "@ringwall/endpointmeta";
import {
  authoredRules,
  type Configuration,
  type EntrySpec,
  hasPorts,
  parsePorts,
  parseProtocol,
  readTree,
  type WorkloadSpec,
} from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";

/** A port that no example uses. */
const UNHEARD = 54_321;

/** An example, parsed from its files into the input of rendering and `explain`. */
export interface Example {
  readonly configuration: Configuration;
  readonly workloads: readonly WorkloadSpec[];
  /** Addresses with prefix length by workload. */
  readonly addresses: ReadonlyMap<string, readonly string[]>;
}

/** Reads an example's declared repo and `estate.yaml`. Throws OperatorError if either is malformed. */
export async function readExample(directory: string, environment: string): Promise<Example> {
  const files = await filesOfRepo(directory, environment);
  const { configuration, findings } = readTree(
    files.map(({ file, bytes, layer = "core", path = file }) => ({
      layer,
      path,
      text: Buffer.from(bytes).toString("utf8"),
    })),
  );
  const [finding] = findings;
  if (finding !== undefined) {
    throw new OperatorError("invalid", `${directory}: ${finding.path}: ${finding.message}`);
  }
  const file = join(directory, "estate.yaml");
  const estate = readEstateFile(await readFile(file, "utf8"), file);
  return {
    configuration,
    workloads: estate.map(({ id, labels, addresses, services, annotations, outbounds }) => ({
      id,
      labels,
      addresses: addresses.map((address) => address.split("/")[0] ?? ""),
      rows: services.map((service) => readRow(service, annotations)),
      outbounds,
      presence: "live",
      enforced: false,
    })),
    addresses: new Map(estate.map(({ id, addresses }) => [id, addresses])),
  };
}

/**
 * Returns the targets to probe: the ports that rules, services and rows name, an unused port, and
 * ICMP.
 */
export function targetsOf({ configuration, workloads }: Example): readonly Target[] {
  const entries: readonly EntrySpec[] = [
    ...configuration.services.flatMap((service) => service.entries),
    ...configuration.rulesets.flatMap(authoredRules).flatMap(({ rule }) => rule.entries ?? []),
  ];
  const named = { tcp: new Set([UNHEARD]), udp: new Set([UNHEARD]) };
  for (const { protocol, ports = [] } of entries) {
    const known = parseProtocol(protocol) ?? Protocol.UNSPECIFIED;
    for (const span of hasPorts(known) ? ports.map(parsePorts) : []) {
      if (typeof span === "string") continue;
      for (const port of [span.start, span.end]) {
        named[known === Protocol.TCP ? "tcp" : "udp"].add(port);
      }
    }
  }
  for (const row of workloads.flatMap(({ rows }) => rows)) {
    for (const port of row.ports) named[row.portClasses[port] === 3 ? "udp" : "tcp"].add(port);
  }
  return [
    ...(["tcp", "udp"] as const).flatMap((protocol) =>
      [...named[protocol]].sort((a, b) => a - b).map((port) => ({ protocol, port })),
    ),
    { protocol: "icmp", port: 0 },
  ];
}

/** Returns the configuration with every workload in enforced mode. */
export function enforceAll(configuration: Configuration): Configuration {
  return {
    ...configuration,
    inventory: [
      // A workload's own unit wins over a selector's.
      ...configuration.inventory.map((unit) => ({ ...unit, mode: "enforced" as const })),
      { name: "zz-all", selector: { app: ["shop"] }, mode: "enforced" },
    ],
  };
}
