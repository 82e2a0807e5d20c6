/** Large tables, and another program that keeps changing nftables. */
import { spawn } from "node:child_process";
import { inNetns } from "@ringwall/devenv";
import { GuestFlowTable } from "../../../packages/host/flow-recorder/src/guests/guest-flow-table.ts";
import { KernelFlowTable } from "../../../packages/host/flow-recorder/src/tables/kernel-flow-table.ts";
import { OutboundFlowTable } from "../../../packages/host/flow-recorder/src/tables/outbound-flow-table.ts";
import { runIn } from "./packet-probes.ts";

const MAX_TRANSACTIONS = 50_000;

/** Returns distinct private addresses, no two of them adjacent. */
export function manyAddresses(count: number): string[] {
  return Array.from(
    { length: count },
    (_, n) => `10.${64 + (n >> 15)}.${(n >> 7) & 255}.${(n & 127) * 2}`,
  );
}

/** Each flow table, with its set of near IPv4 flows and the start of that set's keys. */
export const FLOW_TABLES = [
  { Table: KernelFlowTable, name: "ringwall_seen", set: "near4_ports", size: 16_384, guest: "" },
  {
    Table: OutboundFlowTable,
    name: "ringwall_seen_out",
    set: "near4_ports",
    size: 16_384,
    guest: "",
  },
  {
    Table: GuestFlowTable,
    name: "ringwall_seen_guests",
    set: "inbound4_near",
    size: 65_536,
    guest: "10.30.0.2 . ",
  },
] as const;

export async function fillFlowSet(
  netns: string,
  { name, set, size, guest }: (typeof FLOW_TABLES)[number],
): Promise<void> {
  const keys = manyAddresses(size).map((address) => `${guest}${address} . 17 . 9`);
  await runIn(netns, ["nft", "-f", "-"], `add element inet ${name} ${set} { ${keys.join()} }\n`);
}

/** Commits transactions in the table `inet other` until it is disposed of. Each adds or deletes a chain. */
export async function startChurn(netns: string, perSecond: number): Promise<Disposable> {
  await runIn(netns, ["nft", "add table inet other"]);
  const [binary = "ip", ...args] = inNetns(netns, ["nft", "-i"]);
  const env = { ...process.env, HOME: "/dev/null" };
  const child = spawn(binary, args, { env, stdio: ["pipe", "ignore", "inherit"] });
  let count = 0;
  const timer = setInterval(() => {
    count += 1;
    child.stdin.write(`${count % 2 === 1 ? "add" : "delete"} chain inet other busy\n`);
    if (count === MAX_TRANSACTIONS) clearInterval(timer);
  }, 1000 / perSecond);
  return {
    [Symbol.dispose]: () => {
      clearInterval(timer);
      child.kill();
    },
  };
}
