import { NftablesBackend } from "@ringwall/agent";
import { inNetns, Netlab, runTool } from "@ringwall/devenv";
import { EnforcementMode } from "@ringwall/wire";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { enforced, policyOf } from "../../support/kernel/policies.ts";
import { type SeenText, Witness } from "../../support/kernel/witness.ts";
import { kernelSuite } from "./kernel-suite.ts";

kernelSuite("ports that a host publishes for a container", () => {
  let lab: Netlab;
  let server: Machine;
  let container: Machine;
  let friend: Machine;
  let stranger: Machine;

  beforeAll(async () => {
    lab = await Netlab.open("p");
    server = await Machine.add(lab, "server", {
      addresses: ["10.1.0.1/16", "fd00:1::1/64"],
      backend: {
        compile: { alwaysAccept: [{ protocol: "tcp", port: 2222 }] },
      },
    });
    container = await Machine.add(lab, "container", {
      addresses: ["10.1.0.5/16", "fd00:1::5/64"],
      ports: [
        { protocol: "tcp", port: 80 },
        { protocol: "udp", port: 53 },
      ],
    });
    friend = await Machine.add(lab, "friend", { addresses: ["10.1.0.2/16", "fd00:1::2/64"] });
    stranger = await Machine.add(lab, "stranger", { addresses: ["10.1.0.3/16", "fd00:1::3/64"] });
    await publish();
  });

  afterAll(async () => {
    for (const machine of [server, container, friend, stranger]) {
      await machine?.[Symbol.asyncDispose]();
    }
    await lab?.[Symbol.asyncDispose]();
  });

  beforeEach(() => server.forgetFlows());

  /** Publishes ports as `docker run -p 8080:80 -p 2222:80 -p 5353:53/udp` does. */
  async function publish(): Promise<void> {
    const settings = ["net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1"];
    const [ip = "ip", ...args] = inNetns(server.host.netns, ["sysctl", "-qw", ...settings]);
    await runTool(ip, args);
    for (const [family, inside] of [
      ["ip", "10.1.0.5"],
      ["ip6", "[fd00:1::5]"],
    ]) {
      await server.nft(`
        table ${family} containers {
          chain prerouting {
            type nat hook prerouting priority dstnat;
            fib daddr type local tcp dport { 2222, 8080 } dnat to ${inside}:80
            fib daddr type local udp dport 5353 dnat to ${inside}:53
          }
          chain postrouting { type nat hook postrouting priority srcnat; masquerade; }
        }`);
    }
  }

  const to = (port: number, family: 4 | 6, protocol: "tcp" | "udp" = "tcp") => ({
    protocol,
    port,
    address: server.address(family),
  });

  for (const family of [4, 6] as const) {
    it(`admit only the callers that a rule allows, on IPv${family}`, {
      tags: family === 4 ? "core" : [],
    }, async () => {
      const from = [friend.cidr(family)];
      await server.enforce(
        enforced([
          { to: "tcp 8000-8080,9000", from },
          { to: "udp 5353", from },
        ]),
      );
      for (const [port, protocol] of [
        [8080, "tcp"],
        [5353, "udp"],
      ] as const) {
        expect(await friend.peer.try(to(port, family, protocol), ANSWER_MS)).toBe("open");
        expect(await stranger.peer.try(to(port, family, protocol))).toBe("silent");
      }
      expect(await stranger.peer.try(to(2222, family), ANSWER_MS)).toBe("open");
    });
  }

  it("are matched by the dialled port, not the container's port", async () => {
    await server.enforce(enforced([{ to: "tcp 80", from: [friend.cidr()] }]));
    expect(await friend.peer.try(to(8080, 4))).toBe("silent");
  });

  /** Returns 100 ports starting at `first`, in steps of two. */
  const spaced = (first: number) => Array.from({ length: 100 }, (_, at) => first + 2 * at).join();

  it.each([
    ["the last before a gap", "443,8000-8080,9000", "open"],
    ["the first behind a gap", "443,8080-8090,9000", "open"],
    ["the first of a gap", "443,8000-8079,9000", "silent"],
    ["the last of a gap", "443,8081-8090,9000", "silent"],
    ["one of a hundred", spaced(7900), "open"],
    ["between two of a hundred", spaced(7901), "silent"],
  ])("match port lists correctly when the dialled port is %s", async (_, ports, outcome) => {
    await server.enforce(enforced([{ to: `tcp ${ports}`, from: [friend.cidr()] }]));
    expect(await friend.peer.try(to(8080, 4))).toBe(outcome);
  });

  it("still match after the ruleset is listed and loaded again", async () => {
    await server.enforce(enforced([{ to: "tcp 443,8080", from: [friend.cidr()] }]));
    const saved = await server.nft("list", "table", "inet", "ringwall");
    await server.nft(`delete table inet ringwall\n${saved}`);
    expect(await friend.peer.try(to(8080, 4), ANSWER_MS)).toBe("open");
  });

  it("admit all callers in simulation mode, and count those that would be denied", async () => {
    await server.enforce(policyOf(EnforcementMode.SIMULATION, []));
    expect(await stranger.peer.try(to(8080, 4), ANSWER_MS)).toBe("open");
    const { wouldDrops } = await server.counters();
    expect(wouldDrops).toContainEqual(
      expect.objectContaining({ source: stranger.address(), port: 8080 }),
    );
  });

  it.each([4, 6] as const)("have forbidden flows cut, on IPv%i", async (family) => {
    const from = [friend.cidr(family), stranger.cidr(family)];
    await server.enforce(enforced([{ to: "tcp 8080", from }]));
    await friend.peer.hold(`kept${family}`, to(8080, family));
    await stranger.peer.hold(`cut${family}`, to(8080, family));
    await server.enforce(enforced([{ to: "tcp 8080", from: [friend.cidr(family)] }]));
    expect(await friend.peer.echo(`kept${family}`, ANSWER_MS)).toBe("open");
    expect(await stranger.peer.echo(`cut${family}`)).not.toBe("open");
  });

  it("drop forbidden connections that were made while the host's table was missing", async () => {
    const policy = enforced([{ to: "tcp 8080", from: [friend.cidr()] }]);
    const nft = inNetns(server.host.netns, ["nft"]);
    const backend = new NftablesBackend({ directory: server.directory, compile: {}, nft });
    await backend.install(policy);
    await friend.peer.hold("before", to(8080, 4));
    // The table that records callers outlives the agent.
    await (await Witness.start(server, policy))[Symbol.asyncDispose]();
    await server.nft("delete", "table", "inet", "ringwall");
    await stranger.peer.hold("meanwhile", to(8080, 4));
    await friend.peer.hold("friend", to(8080, 4));
    await backend.repairDrift(policy);
    backend.close();
    expect(await stranger.peer.echo("meanwhile")).toBe("silent");
    expect(await friend.peer.echo("before", ANSWER_MS)).toBe("open");
    expect(await friend.peer.echo("friend", ANSWER_MS)).toBe("open");
  });

  it("are recorded under the dialled port", async () => {
    const policy = enforced([{ to: "tcp 8080", from: [friend.cidr()] }]);
    await server.enforce(policy);
    await using witness = await Witness.start(server, policy);
    await friend.peer.try(to(8080, 4));
    await stranger.peer.try(to(8080, 4), 500);
    const isAnswered = ({ answer }: SeenText) => answer === "ANSWERED";
    expect(await witness.told(`${friend.cidr()} 6 8080`, isAnswered)).toMatchObject({
      verdict: "ALLOWED",
    });
    expect(await witness.told(`${stranger.cidr()} 6 8080`)).toMatchObject({
      verdict: "NOT_ALLOWED",
    });
    expect(witness.gaps).toEqual([]);
  });

  it("do not affect traffic that is only routed through the host", async () => {
    await server.enforce(enforced([]));
    const [ip = "ip", ...args] = inNetns(stranger.host.netns, [
      "ip",
      "route",
      "add",
      "10.1.0.5/32",
      "via",
      "10.1.0.1",
    ]);
    await runTool(ip, args);
    const before = await server.nft("list", "chain", "inet", "ringwall", "published");
    expect(
      await stranger.peer.try({ protocol: "tcp", address: container.address(), port: 80 }),
    ).toBe("open");
    expect(await server.nft("list", "chain", "inet", "ringwall", "published")).toBe(before);
  });
});
