import { inNetns, Netlab, runTool } from "@ringwall/devenv";
import { EnforcementMode } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Machine } from "../../support/kernel/machine.ts";
import { enforced, policyOf } from "../../support/kernel/policies.ts";
import { Witness } from "../../support/kernel/witness.ts";
import { kernelSuite } from "./kernel-suite.ts";

const ELSEWHERE = "10.9.0.9";

/** Port redirects, a transparent proxy, and a firewall that drops packets to port 7000 that have lost a mark. */
const OTHER_TABLE = `
  table inet other {
    chain redirects {
      type nat hook prerouting priority dstnat;
      ip daddr ${ELSEWHERE} tcp dport 80 redirect to :8443
      tcp dport { 22, 443 } redirect to :8443
      udp dport 53 redirect to :5353
    }
    chain marks {
      type filter hook prerouting priority mangle;
      meta mark set 0x20 ct mark set 0x40
    }
    chain input {
      type filter hook input priority filter + 10;
      th dport 7000 meta mark != 0x20 drop
      th dport 7000 ct mark != 0x40 drop
      tcp dport 7001 reject with tcp reset
    }
  }`;

kernelSuite("a host with rules from other software", () => {
  let lab: Netlab;
  let server: Machine;
  let friend: Machine;
  let stranger: Machine;

  beforeAll(async () => {
    lab = await Netlab.open("o");
    server = await Machine.add(lab, "server", {
      addresses: ["10.1.0.1/16", "fd00:1::1/64"],
      ports: [
        ...[7000, 7001, 8443].map((port) => ({ protocol: "tcp", port }) as const),
        ...[5353, 7000].map((port) => ({ protocol: "udp", port }) as const),
      ],
      backend: { compile: { alwaysAccept: [{ protocol: "tcp", port: 22 }] } },
    });
    friend = await Machine.add(lab, "friend", { addresses: ["10.1.0.2/16", "fd00:1::2/64"] });
    stranger = await Machine.add(lab, "stranger", { addresses: ["10.1.0.3/16", "fd00:1::3/64"] });
    await server.nft(OTHER_TABLE);
  });

  afterAll(async () => {
    for (const machine of [server, friend, stranger]) await machine?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  const to = (port: number, family: 4 | 6 = 4, protocol: "tcp" | "udp" = "tcp") => ({
    protocol,
    port,
    address: server.address(family),
  });
  /** The outcome of an attempt that should be answered, with a generous deadline. */
  const answer = (from: Machine, attempt: ReturnType<typeof to>) => from.peer.try(attempt, 20_000);
  /** The outcomes of attempts that should be dropped. */
  const outcomes = async (from: Machine, attempts: readonly ReturnType<typeof to>[]) =>
    new Set((await from.peer.tryAll(attempts, 500)).map(({ outcome }) => outcome));
  const SILENT = new Set(["silent"]);

  describe("a local port redirect", () => {
    const dialled = () => ([4, 6] as const).flatMap((ip) => [to(443, ip), to(53, ip, "udp")]);

    it.each([
      ["dialled", "tcp 443", "udp 53"],
      ["delivered", "tcp 8443", "udp 5353"],
    ])("admits the peers of a rule for the %s port, and nobody else", async (_, tcp, udp) => {
      const from = [friend.cidr(4), friend.cidr(6)];
      await server.enforce(enforced([tcp, udp].map((ports) => ({ to: ports, from }))));
      for (const attempt of dialled()) expect(await answer(friend, attempt)).toBe("open");
      expect(await outcomes(stranger, dialled())).toEqual(SILENT);
      expect((await server.counters()).rulePackets.get("rule-0/tcp")).toBeGreaterThanOrEqual(2n);
    });

    it("opens neither the delivered port itself nor intercepted traffic to another host", {
      tags: "core",
    }, async () => {
      await server.enforce(enforced([{ to: "tcp 80,443", from: [friend.cidr()] }]));
      const route = ["ip", "route", "add", ELSEWHERE, "via", server.address()];
      const [ip = "ip", ...args] = inNetns(friend.host.netns, route);
      await runTool(ip, args);
      const intercepted = { ...to(80), address: ELSEWHERE };
      expect(await outcomes(friend, [to(8443), intercepted])).toEqual(SILENT);
      await server.enforce(enforced([{ to: "tcp 8443", from: [friend.cidr()] }]));
      expect(await answer(friend, intercepted)).toBe("open");
    });

    it("keeps an always-accept port open", async () => {
      await server.enforce(enforced([]));
      expect(await answer(stranger, to(22))).toBe("open");
    });

    it("is recorded under the port that decides its verdict", async () => {
      const policy = enforced([
        { to: "tcp 443", from: [friend.cidr(), stranger.cidr()] },
        { to: "udp 5353", from: [friend.cidr()] },
      ]);
      await server.enforce(policy);
      await using witness = await Witness.start(server, policy);
      await outcomes(stranger, [to(443), to(8443), to(53, 4, "udp")]);
      await answer(friend, to(443));
      await answer(friend, to(53, 4, "udp"));
      for (const [flow, verdict] of [
        [`${friend.cidr()} 6 443`, "ALLOWED"],
        [`${friend.cidr()} 17 5353`, "ALLOWED"],
        [`${stranger.cidr()} 17 53`, "NOT_ALLOWED"],
        [`${stranger.cidr()} 6 8443`, "NOT_ALLOWED"],
      ] as const) {
        expect(await witness.told(flow), flow).toMatchObject({ verdict });
      }
      await witness.told(`${friend.cidr()} 6 443`, (flow) => flow.answer === "ANSWERED");
      expect(witness.flows.has(`${friend.cidr()} 6 8443`)).toBe(false);
    });

    it("is cut off only when no rule allows either port", async () => {
      await server.enforce(enforced([{ to: "tcp 443", from: [friend.cidr(), stranger.cidr()] }]));
      await friend.peer.hold("kept", to(443));
      await stranger.peer.hold("cut", to(443));
      await server.enforce(enforced([{ to: "tcp 443", from: [friend.cidr()] }]));
      expect(await friend.peer.echo("kept", 20_000)).toBe("open");
      expect(await stranger.peer.echo("cut", 500)).not.toBe("open");
    });
  });

  it.each(["VISIBILITY", "SIMULATION"] as const)(
    "%s keeps the packet mark, the conntrack mark and the verdicts of other tables",
    async (mode) => {
      const policy = policyOf(EnforcementMode[mode], [{ to: "tcp 7000", from: [friend.cidr()] }]);
      await server.enforce(policy);
      await using _ = await Witness.start(server, policy);
      for (const caller of [friend, stranger]) {
        for (const family of [4, 6] as const) {
          expect(await answer(caller, to(7000, family))).toBe("open");
          expect(await answer(caller, to(7000, family, "udp"))).toBe("open");
          expect(await answer(caller, to(7001, family))).toBe("refused");
        }
      }
    },
  );
});
