/** Reading large tables with nft and over netlink, while another program changes nftables. Needs root. */
import { inNetns, Netlab } from "@ringwall/devenv";
import { runNft, TableDriver } from "@ringwall/nftables";
import {
  FLOW_TABLES,
  fillFlowSet,
  manyAddresses,
  startChurn,
} from "../support/kernel/busy-tables.ts";
import { Machine } from "../support/kernel/machine.ts";
import { enforced } from "../support/kernel/policies.ts";
import { report, reportMachine } from "./harness.ts";

const LIMIT_S = 10;

export async function bench(): Promise<void> {
  reportMachine("churn");
  await using lab = await Netlab.open("cb");
  await using machine = await Machine.add(lab, "host", { addresses: [] });
  const { netns } = machine.host;
  for (const each of FLOW_TABLES) {
    await new each.Table({ nft: inNetns(netns, ["nft"]) }).read(() => 0);
    await fillFlowSet(netns, each);
  }
  const from = manyAddresses(60_000).map((address) => `${address}/32`);
  await machine.enforce(enforced([{ to: "tcp 80", from }]));
  for (const [perSecond, ways] of [
    [0, ["nft", "netlink"]],
    [10, ["nft", "netlink"]],
    [100, ["netlink"]],
  ] as const) {
    using _churn = perSecond === 0 ? undefined : await startChurn(netns, perSecond);
    for (const table of [...FLOW_TABLES.map(({ name }) => name), "ringwall"]) {
      for (const way of ways) {
        const nft = inNetns(netns, ["nft"]);
        const startMs = performance.now();
        const listing =
          way === "nft"
            ? runNft(nft, ["-j", "-n", `list table inet ${table}`], "", LIMIT_S * 1000)
            : new TableDriver({ table: `inet ${table}`, nft }).lister.listFull();
        const outcome = await listing.then(
          () => "listed",
          () => "unfinished",
        );
        const ms = Math.round(performance.now() - startMs);
        report({ bench: "churn", case: table, perSecond, way, outcome, ms });
      }
    }
  }
}
