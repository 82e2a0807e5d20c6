import { fileURLToPath } from "node:url";
import { KernelFlowTable } from "@ringwall/agent";
import { inNetns, Netlab } from "@ringwall/devenv";
import { expect, it } from "vitest";
import { Machine } from "../../support/kernel/machine.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { Witness } from "../../support/kernel/witness.ts";
import { kernelSuite } from "./kernel-suite.ts";

const RELEASED_TABLES = fileURLToPath(new URL("released/tables.nft", import.meta.url));
const RELEASED_SINCE = `since_72830455_${Math.floor(Date.now() / 1000)}_1`;

kernelSuite("an agent that finds the tables of an earlier release", () => {
  it("keeps enforcing, keeps open connections, and keeps the recorded flows", {
    tags: "core",
  }, async () => {
    await using lab = await Netlab.open("u");
    await using server = await Machine.add(lab, "server", {
      addresses: ["10.1.0.1/16"],
      ports: [
        { protocol: "tcp", port: 80 },
        { protocol: "udp", port: 514 },
      ],
    });
    await using friend = await Machine.add(lab, "friend", { addresses: ["10.1.0.2/16"] });
    await using stranger = await Machine.add(lab, "stranger", { addresses: ["10.1.0.3/16"] });
    const web = { protocol: "tcp", address: server.address(), port: 80 } as const;
    await server.nft("-f", RELEASED_TABLES);
    await server.nft("add", "chain", "inet", "ringwall_seen", RELEASED_SINCE);
    await friend.peer.hold("before", web);
    await stranger.peer.try({ ...web, protocol: "udp", port: 514 }, 100);

    let isUpgraded = false;
    const outcomes = new Set<string>();
    const attempts = (async () => {
      do outcomes.add(await stranger.peer.try(web, 50));
      while (!isUpgraded);
    })();
    const policy = enforced([{ to: "tcp 80", from: [friend.cidr()] }]);
    await using witness = await Witness.start(server, policy).finally(() => {
      isUpgraded = true;
    });
    await attempts;

    expect(outcomes).toEqual(new Set(["silent"]));
    expect(await server.nft("list", "chain", "inet", "ringwall", "input")).toContain("IGMP query");
    expect(await friend.peer.echo("before", 20_000)).toBe("open");
    // The earlier table did not record whether a datagram found a socket, so this one must not count as noise.
    expect(await witness.told(`${stranger.cidr()} 17 514`)).toMatchObject({
      answer: "UNSPECIFIED",
    });
    // The journal reports a gap whenever the table's name changes.
    const kernel = new KernelFlowTable({ nft: inNetns(server.host.netns, ["nft"]) });
    expect((await kernel.list())?.table).toBe(RELEASED_SINCE);
    await friend.peer.try({ ...web, port: 81 }, 100);
    await witness.told(`${friend.cidr()} 6 81`);
    expect(witness.gaps).toEqual([]);
  });
});
