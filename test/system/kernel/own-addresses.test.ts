/** The rules for a kernel without `fib`, on this one. The qemu suite has a kernel that really lacks it. */

import { runProgram } from "@ringwall/basics/run-program";
import { fullScript, matchesModel } from "@ringwall/nftables";
import { afterAll, beforeAll, expect, it } from "vitest";
import { compileNftables } from "../../../packages/host/host-table/src/table/compile.ts";
import {
  FIB_OPTION,
  KERNEL_OPTIONS,
} from "../../../packages/host/nftables/src/kernel/kernel-options.ts";
import type { OwnAddresses } from "../../../packages/host/nftables/src/kernel/own-addresses.ts";
import { DnsPeer } from "../../support/dns/dns-peer.ts";
import { ADDRESSES, GuestLab, peersOf } from "../../support/kernel/guest-lab.ts";
import { readNftListing } from "../../support/kernel/nft-listing.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { LAYOUTS } from "../../support/kernel/table-layouts.ts";
import { kernelSuite } from "./kernel-suite.ts";

const MODULE = new URL(
  "../../../packages/host/nftables/src/kernel/own-addresses.ts",
  import.meta.url,
);
const OPTIONAL = KERNEL_OPTIONS.filter(({ replace }) => replace);

kernelSuite("rules that name the host's own addresses", () => {
  let lab: GuestLab;
  let own: OwnAddresses;

  const without = (options, script) =>
    options
      .reduce(
        (lines, { line, replace }) =>
          lines.flatMap((each) => (line.test(each) ? replace(each, own) : each)),
        script.split("\n"),
      )
      .join("\n");

  beforeAll(async () => {
    lab = await GuestLab.open(`oa${process.pid}`);
    await lab.sh("node", "ip route add local 198.18.0.0/16 dev lo");
    const print = `import("${MODULE}").then((m) => console.log(JSON.stringify(m.readOwnAddresses())))`;
    own = JSON.parse(await lab.sh("node", `${process.execPath} -e '${print}'`));
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("finds addresses and local routes, but no neighbour's", () => {
    expect(own.local.ip).toEqual(
      expect.arrayContaining([ADDRESSES.node[0], "127.0.0.0/8", "198.18.0.0/16"]),
    );
    expect(own.local.ip6).toEqual(expect.arrayContaining([ADDRESSES.node[1], "::1"]));
    expect(JSON.stringify(own)).not.toMatch(new RegExp(`"${ADDRESSES.far[0]}"|fe80`));
  });

  it.each(LAYOUTS)(
    "the table of $name loads without any optional expression, and matches its model",
    async ({ build }) => {
      const table = build(["198.51.100.1/32", "2001:db8::/64"]);
      const script = without(OPTIONAL, fullScript(table));
      expect(script).not.toMatch(/\b(fib|numgen|jhash|reject|masquerade|type nat|dnat ip6? to) /);
      const command = `cat | nft -f -; nft -j -n list table ${table.name}`;
      const { output, errorText } = await runProgram(
        "unshare",
        ["--net", "sh", "-ec", command],
        script,
        60_000,
      );
      expect(errorText).toBe("");
      expect(matchesModel(table, readNftListing(output))).toBe(true);
    },
  );

  it("filters published ports in both families, and leaves routed traffic alone", {
    tags: "core",
  }, async () => {
    using server = new DnsPeer(lab.netns("routed1"));
    using far = new DnsPeer(lab.netns("far"));
    for (const name of ["node", "far", "routed1"])
      await lab.nft(name, "delete table inet observer");
    await server.call("serveEcho", ADDRESSES.routed1, 7);
    const publish = (ip, at) =>
      `${ip} daddr ${ADDRESSES.node[at]} udp dport { 81, 82 } dnat ${ip} to ${at ? `[${ADDRESSES.routed1[at]}]` : ADDRESSES.routed1[at]}:7`;
    await lab.nft(
      "node",
      `table inet published { chain arriving { type nat hook prerouting priority -100; ${publish("ip", 0)}; ${publish("ip6", 1)}; }; }`,
    );
    expect(await far.call("reach", ADDRESSES.node, 82)).toEqual(ADDRESSES.node);
    const script = compileNftables(enforced([{ to: "udp 81", from: peersOf("far") }]), {});
    await lab.nft(
      "node",
      without(
        OPTIONAL.filter(({ name }) => name === FIB_OPTION),
        script,
      ),
    );
    await lab.sh("node", "conntrack -F");
    expect(await far.call("reach", ADDRESSES.node, 81)).toEqual(ADDRESSES.node);
    expect(await far.call("reach", ADDRESSES.node, 82, 300)).toEqual([]);
    expect(await far.call("reach", ADDRESSES.routed1, 7)).toEqual(ADDRESSES.routed1);
  });
});
