import { readFile } from "node:fs/promises";
import { join } from "node:path";
import {
  createAnnotationsReader,
  type FleetWorkload,
  type GivenAnnotations,
  type HostInventory,
  parseFleetFile,
} from "@ringwall/agent";
import { AgentError } from "@ringwall/basics";
import { createAddressReader } from "@ringwall/host-network";
import { nodeWorkloadId } from "@ringwall/kubernetes";
import { bridgeAttributes, isWorkloadId } from "@ringwall/wire";
import { createBridgeReader, type ReadBridges } from "./bridge-reader.ts";
import type { AgentOptions } from "./options.ts";

/** A workload to run, with its state directory and a function that reads its current inventory. */
export interface WorkloadConfig {
  readonly workload: string;
  readonly stateDir: string;
  readonly inventory: () => Promise<HostInventory>;
  /** True if the `--estate` file gives this workload no service, so that it is never checked or drained. */
  readonly servesNothing?: boolean;
  /** True if the `--estate` file gives this workload guests, whose rules stay in memory. */
  readonly hasMemoryGuests?: boolean;
  /** True if the `--estate` file marks this workload as part of an example. */
  readonly isExample?: boolean;
  /** Made-up traffic from the `--estate` file. */
  readonly sampleFlows?: FleetWorkload["sampleFlows"];
}

/**
 * Returns this process's workloads: those in the `--estate` file, or the single one named by flags.
 * Throws AgentError for missing or malformed input.
 */
export async function readWorkloads(values: AgentOptions): Promise<readonly WorkloadConfig[]> {
  const { estate, node, stateDir } = values;
  if ([estate, node, values.workload].filter((each) => each !== "").length !== 1) {
    throw new AgentError("option-invalid", "give exactly one of --workload, --node and --estate");
  }
  if (estate !== "") {
    const entries = await readFleetFile(estate);
    if (values.backend === "nftables" && entries.some(({ guests }) => guests)) {
      throw new AgentError(
        "estate-invalid",
        `"guests" in ${estate} enforces nothing, so it can't be used with --backend nftables; run one agent with --guests instead`,
      );
    }
    if (values.backend !== "file" && entries.some(({ sampleFlows }) => sampleFlows)) {
      throw new AgentError(
        "estate-invalid",
        `"sampleFlows" in ${estate} is made-up traffic, so it needs --backend file`,
      );
    }
    return entries.map((entry) => ({
      servesNothing: !entry.services?.length,
      hasMemoryGuests: entry.guests === true,
      isExample: entry.example === true,
      sampleFlows: entry.sampleFlows,
      workload: entry.workload,
      stateDir: entry.stateDir ?? join(stateDir, entry.workload),
      inventory: () => Promise.resolve(entry),
    }));
  }
  const workload = node === "" ? values.workload : nodeWorkloadId(node);
  if (!isWorkloadId(workload)) {
    throw new AgentError(
      "option-invalid",
      `--workload "${workload}" must be 1 to 64 characters from [a-z0-9_-]`,
    );
  }
  const own = createAddressReader();
  const bridges = createBridgeReader(values);
  const parse = createAnnotationsReader();
  return [{ workload, stateDir, inventory: () => readInventory(values, own, bridges, parse) }];
}

/** Returns a reader of the addresses at which this host can be an endpoint. Undefined if it serves nothing. */
export function createOwnAddressReader(values: AgentOptions): (() => string[]) | undefined {
  if (list(values.services).length === 0) return undefined;
  const read = createAddressReader();
  // Each guest adds a link-local address, which is never an endpoint.
  return () =>
    read()
      .filter((cidr) => !cidr.startsWith("fe80:"))
      .map((cidr) => cidr.replace(/\/\d+$/, ""));
}

/** Returns the text of a list option, or of the file that it names if it starts with `/` or `.`. */
export async function readListOption(text: string): Promise<string> {
  if (!text.startsWith("/") && !text.startsWith(".")) return text;
  const content = await read(text);
  // In UTF-16 and UTF-32, every ASCII character comes with a zero byte.
  if (content.includes("\0")) {
    throw new AgentError("option-invalid", `${text} is not UTF-8; save the file as UTF-8`);
  }
  return content;
}

async function readFleetFile(path: string): Promise<readonly FleetWorkload[]> {
  const text = await read(path);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (thrown) {
    throw new AgentError("estate-invalid", `${path} is not JSON: ${String(thrown)}`);
  }
  return parseFleetFile(value);
}

async function readInventory(
  values: AgentOptions,
  own: () => readonly string[],
  bridges: ReadBridges,
  parse: (bytes: Buffer) => GivenAnnotations,
): Promise<HostInventory> {
  const { annotations, addresses, services, outbounds } = values;
  const given = list(addresses);
  // Addresses are read after the file, so that of two concurrent calls the later result is the newer one.
  const parsed = annotations === "" ? { annotations: {} } : parse(await readBytes(annotations));
  const reported = given.length > 0 ? given : own();
  return {
    addresses: reported,
    attributes: bridgeAttributes(await bridges(reported)),
    services: list(services),
    outbounds: list(outbounds),
    ...parsed,
  };
}

async function read(path: string): Promise<string> {
  return (await readBytes(path)).toString("utf8");
}

async function readBytes(path: string): Promise<Buffer> {
  try {
    return await readFile(path);
  } catch (thrown) {
    throw new AgentError("option-invalid", `${path} can't be read: ${String(thrown)}`);
  }
}

function list(text: string): readonly string[] {
  return text
    .split(",")
    .map((entry) => entry.trim())
    .filter((entry) => entry !== "");
}
