/** DHCP under outbound rules that deny everything, with single packets and with dhclient and dnsmasq. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { NftablesBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { GuestLab, type Probe, tableOf } from "../../support/kernel/guest-lab.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { quarantined } from "../../support/kernel/quarantine-policies.ts";
import { shareBridge, singleStackTable } from "../../support/kernel/shared-bridge.ts";
import { kernelSuite } from "./kernel-suite.ts";

const ISOLATED = withOrdered(enforced([]), [["out", "ordinary", "deny", "any", EVERYBODY]]);
const REQUEST = `010106${"00".repeat(233)}63825363350103ff`;

function renewals(from: Probe["from"]): [Probe, Probe] {
  return [
    { from, to: "far", source: ["0.0.0.0", ""], sourcePort: 68, port: 67, payload: REQUEST },
    { from, to: "far", source: ["", "::"], sourcePort: 546, port: 547, payload: "05000001" },
  ];
}

kernelSuite("unicast to a DHCP server", () => {
  let lab: GuestLab;
  const check = async (passing: readonly Probe[], dropped: readonly Probe[] = []) =>
    expect(await lab.unexpected(passing, dropped)).toEqual([]);
  const answers = (to: Probe["to"]) =>
    renewals(to).map(
      (sent): Probe => ({
        ...sent,
        from: "far",
        to,
        sourcePort: sent.port ?? 0,
        port: sent.sourcePort ?? 0,
      }),
    );
  const otherData = (from: Probe["from"]) =>
    renewals(from).map((sent) => ({ ...sent, payload: "78".repeat(300) }));

  beforeAll(async () => {
    lab = await GuestLab.open("du");
    await check(
      (["routed1", "routed2", "bridged1", "bridged2"] as const).map((from) => ({
        from,
        to: "far",
      })),
    );
    const guests = {
      routed1: ISOLATED,
      routed2: ISOLATED,
      bridged1: ISOLATED,
      bridged2: quarantined(ISOLATED, "bridged2"),
    };
    await lab.backend().install(tableOf(guests));
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("passes a guest's renewals and their answers, but no other data on those ports", {
    tags: "core",
  }, async () => {
    await check(renewals("routed1"));
    await check(answers("routed1"));
    await check([], otherData("routed1"));
    await check(
      [],
      renewals("routed1").map((sent) => ({ ...sent, payload: sent.payload + "00".repeat(600) })),
    );
  });

  it("does not let a stranger open a way out by sending to the client's port", async () => {
    await check(answers("routed2").slice(0, 1));
    await check([], otherData("routed2"));
  });

  it("limits each guest's rate separately", async () => {
    await lab.nft(
      "far",
      "table inet tally { chain dhcp { type filter hook input priority 0; udp dport 67 counter; }; }",
    );
    const line = `0.0.0.0 68 10.1.0.2 67 udp ${REQUEST}`;
    await lab.send(Array(100).fill({ from: "bridged1", line }), ["far"]);
    const [, packets] = /packets (\d+)/.exec(await lab.nft("far", "list table inet tally")) ?? [];
    expect(Number(packets)).toBeGreaterThanOrEqual(10);
    expect(Number(packets)).toBeLessThan(30);
    expect(await lab.send([{ from: "routed2", line }], ["far"])).toHaveLength(1);
  });

  it("is denied to a quarantined guest", () => check([], renewals("bridged2")));

  it("passes for a host", async () => {
    const nft = inNetns(lab.netns("node"), ["nft"]);
    const host = new NftablesBackend({ directory: lab.directory, nft, compile: {} });
    try {
      expect((await host.install(ISOLATED)).ok).toBe(true);
      await check(renewals("node"), [{ from: "node", to: "far" }]);
      await check(answers("node"));
    } finally {
      await host.remove();
    }
  });
});

/** Renews at once, and falls back on broadcast soon after. */
const CLIENT_CONFIG = `initial-interval 1; backoff-cutoff 1;
supersede dhcp-renewal-time 1; supersede dhcp-rebinding-time 3;`;

const REQUEST_LOG = `table ip requests {
  set seen { typeof ip saddr . ip daddr; flags dynamic; }
  chain arrived { type filter hook input priority 0; udp dport 67 add @seen { ip saddr . ip daddr }; }
}`;

kernelSuite("a bridged guest's DHCP client", () => {
  it("gets, renews and releases its leases, and keeps them in quarantine", async () => {
    await using lab = await GuestLab.open("dc");
    await shareBridge(lab);
    const file = (name: string) => join(lab.directory, name);
    const logged = (name: string, text: string) =>
      eventually(`${name} has ${text}`, async () =>
        (await readFile(file(name), "utf8")).includes(text),
      );
    const dhclient = (family: 4 | 6, flag: string) =>
      lab.sh(
        "bridged1",
        `cd ${lab.directory}; touch leases${family}`,
        `dhclient -${family} ${flag} -cf config -sf ./hook -lf leases${family} -pf ${file(`pid${family}`)} eth0 >/dev/null 2>&1`,
      );
    await writeFile(file("config"), CLIENT_CONFIG);
    await writeFile(file("events"), "");
    await writeFile(file("hook"), `#!/bin/sh\necho $reason >> ${file("events")}\n`, {
      mode: 0o755,
    });
    for (const name of ["far", "bridged1"] as const)
      await lab.nft(name, "delete table inet observer");
    await lab.nft("far", REQUEST_LOG);
    const renewsAt = async (destination: string) => {
      await lab.nft("far", "flush set ip requests seen");
      await writeFile(file("events"), "");
      const list = () => lab.nft("far", "list set ip requests seen");
      const seen = await eventually("a request arrives", list, (text) =>
        text.includes(`10.244.1.11 . ${destination}`),
      );
      await logged("events", "RENEW\n");
      return seen;
    };
    const backend = lab.backend();
    await backend.install(singleStackTable({ bridged1: ISOLATED }));
    await lab.sh(
      "far",
      `dnsmasq --conf-file=/dev/null --port=0 --interface=lan0 --user=root --pid-file= --no-ping \\
        --leasefile-ro --log-facility=${file("server")} --enable-ra --dhcp-range=10.244.1.11,10.244.1.11 \\
        --dhcp-range=fd44:0:0:1::100,fd44:0:0:1::100,slaac`,
    );
    await dhclient(4, "-nw");
    await renewsAt("10.244.1.2");
    await dhclient(6, "-nw");
    await logged("events", "BOUND6\n");
    await eventually("a router advertisement gives the guest an address", async () =>
      (await lab.sh("bridged1", "ip -6 addr show dynamic")).includes("fd44:"),
    );

    await backend.install(singleStackTable({ bridged1: quarantined(ISOLATED, "bridged1") }));
    expect(await renewsAt("255.255.255.255")).not.toContain("10.244.1.2");
    await dhclient(6, "-r");
    await logged("server", "DHCPRELEASE(lan0) 00:");

    // A full load resets the rate limit, which this client's short timers may have used up.
    await lab.backend().install(singleStackTable({ bridged1: ISOLATED }));
    await dhclient(4, "-r");
    await logged("server", "DHCPRELEASE(lan0) 10.244.1.11");
  });
});
