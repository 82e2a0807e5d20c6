/** Reads the list that the follower writes. */
import { open } from "node:fs/promises";
import { uptime } from "node:os";
import { fromJsonString } from "@bufbuild/protobuf";
import { parseIp, parseLength } from "@ringwall/addresses";
import { messageOf, systemCode } from "@ringwall/basics";
import { type ContainerList, ContainerListSchema, type PublishedPort } from "@ringwall/wire";
import { CONTAINER_LIST_INTERVAL_MS, CONTAINER_LIST_PATH } from "@ringwall/wire/node";
import { canonicalAddress } from "../guests/bindings.ts";

const LIMIT_BYTES = 16 * 1024 * 1024;
/** Bridge names go into nftables rules. */
const BRIDGE_NAME = /^[\w.@+-]{1,15}$/;
/** Allows for the rounding of file times. */
const CLOCK_SLACK_MS = 2000;
const READ_THE_LOG = "see `journalctl -u ringwall-containers`";

/** A list that has not been rewritten for this long is out of date. */
export const CONTAINER_LIST_MAX_AGE_MS = 3 * CONTAINER_LIST_INTERVAL_MS;

export const CONTAINER_LIST_TOO_OLD =
  "the list of containers is no longer updated; run `systemctl restart ringwall-containers`";

/** One version of the file. */
export type ListReading =
  | {
      readonly kind: "valid";
      readonly list: ContainerList;
      /** Differs each time that the file is written. */
      readonly version: string;
      /** By the wall clock. Infinite if the file is from the future or from before the boot. */
      readonly ageMs: number;
    }
  /** `problem` includes the fix. */
  | { readonly kind: "missing" | "unusable"; readonly problem: string };

/** Returns the path of the list. */
export function containerListPath(
  environment: Readonly<Record<string, string | undefined>>,
): string {
  return environment.RINGWALL_CONTAINER_LIST || CONTAINER_LIST_PATH;
}

/** Reads and validates the list. A list whose follower reports a problem is unusable, unless it is only late. Never rejects. */
export async function readContainerList(path: string): Promise<ListReading> {
  try {
    const file = await open(path);
    try {
      const { ino, mtimeMs, size } = await file.stat();
      if (size > LIMIT_BYTES) throw new Error(`it has ${size} bytes; the limit is ${LIMIT_BYTES}`);
      const list = parseContainerList(await file.readFile("utf8"));
      if (list.problem !== "" && !list.isLate)
        return { kind: "unusable", problem: problemOf(list) };
      const ageMs = Date.now() - mtimeMs;
      const isPlausible = ageMs > -CLOCK_SLACK_MS && ageMs < uptime() * 1000 + CLOCK_SLACK_MS;
      const version = `${ino} ${mtimeMs}`;
      return { kind: "valid", list, version, ageMs: isPlausible ? ageMs : Infinity };
    } finally {
      await file.close();
    }
  } catch (thrown) {
    if (systemCode(thrown) === "ENOENT") {
      const fix = "run `systemctl enable --now ringwall-containers`";
      return { kind: "missing", problem: `there is no list of containers; ${fix}` };
    }
    const reason = messageOf(thrown).slice(0, 100);
    return { kind: "unusable", problem: `cannot use ${path} (${reason}); ${READ_THE_LOG}` };
  }
}

/** Returns the problem that the follower reports, with its fix. Empty if there is none. */
export function problemOf({ problem }: ContainerList): string {
  return problem && `${problem.slice(0, 160)}; ${READ_THE_LOG}`;
}

/** Parses a list, and makes its addresses canonical. Throws if any value is unfit for a rule. */
export function parseContainerList(text: string): ContainerList {
  const list = fromJsonString(ContainerListSchema, text, { ignoreUnknownFields: true });
  for (const container of [...list.containers, ...list.ended]) {
    if (container.run === "") throw new Error(`the container "${container.title}" has no run`);
    container.addresses = [...new Set(container.addresses.map(checkAddress))];
    for (const port of container.publishedPorts) checkPort(port);
  }
  for (const { bridge, subnets, localSubnets } of list.networks) {
    if (!BRIDGE_NAME.test(bridge)) throw new Error(`"${bridge}" is not the name of a bridge`);
    for (const subnet of [...subnets, ...localSubnets]) checkSubnet(subnet);
  }
  return list;
}

function checkAddress(text: string): string {
  const address = canonicalAddress(text);
  if (address === undefined) throw new Error(`"${text}" is not an IP address`);
  return address;
}

function checkSubnet(text: string): void {
  const slash = text.indexOf("/");
  const groups = slash < 0 ? undefined : parseIp(text.slice(0, slash));
  if (groups === undefined || parseLength(text, slash + 1, groups.length * 16) <= 0)
    throw new Error(`"${text}" is not a subnet`);
}

function checkPort(published: PublishedPort): void {
  published.hostAddress = checkAddress(published.hostAddress);
  published.addresses = published.addresses.map(checkAddress);
  for (const port of [published.hostPort, published.port]) {
    if (port < 1 || port > 65_535) throw new Error(`${port} is not a port`);
  }
}
