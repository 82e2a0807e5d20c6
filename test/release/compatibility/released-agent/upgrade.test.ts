// Follows "Order of an upgrade" in docs/operations/upgrade.md, with real packets throughout.
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { EXIT_CODES } from "@ringwall/cli";
import { eventually } from "@ringwall/testkit";
import { AgentState } from "@ringwall/wire";
import { expect, it, onTestFinished } from "vitest";
import { awaitRecording, expectFlows, flowTables } from "../../../support/kernel/recorded-flows.ts";
import type { Host } from "../../../support/lab/host.ts";
import { Lab } from "../../../support/lab/lab.ts";
import { kernelSuite } from "../../../system/kernel/kernel-suite.ts";
import { loadReleased, OLD_COMMIT, PREVIOUS_COMMIT, unpackRelease } from "./unpack-release.ts";

const DEADLINE_MS = 120_000;
const ALLOWED = 5432;
const DENIED = 6379;
/** Called once before the upgrade, and never again. */
const ONCE = 8080;
/** TCP would hide a dropped packet by sending it again, and UDP does not. */
const PROTOCOLS = ["tcp", "udp"] as const;
const ports = [ALLOWED, DENIED, ONCE].flatMap((port) =>
  PROTOCOLS.map((protocol) => ({ protocol, port })),
);
const ADDRESSES = { hv: "10.20.6.11", outside: "10.20.6.12", db: "10.30.0.2", web: "10.30.0.3" };

const rule = (action: string, ...numbers: number[]) => {
  const entries = PROTOCOLS.map((protocol) => ({ protocol, ports: numbers }));
  return { action, peers: [{ cidr: "10.0.0.0/8" }], entries };
};
const ruleset = (name: string, more: object) => ({
  kind: "Ruleset",
  name,
  scope: "app=a",
  ...more,
});
const ENFORCED = { kind: "Inventory", name: "all", selector: "app=a", mode: "enforced" };
/** A host has a different table for each of these. */
const LAYOUTS = {
  "allow-only": [ruleset("open", { rules: [rule("allow", ALLOWED, ONCE)] })],
  ordered: [
    ruleset("guardrail", { tier: "admin", rules: [rule("deny", DENIED)] }),
    ruleset("open", {
      rules: [rule("allow", ALLOWED, DENIED, ONCE)],
      outbound: [rule("allow", ALLOWED, ONCE)],
    }),
  ],
};

interface Path {
  readonly from: Host;
  readonly address: string;
  readonly isFiltered: boolean;
}

/** Makes allowed and denied calls on every path while `work` runs. Returns the wrong outcomes. */
async function underTraffic(paths: readonly Path[], work: () => Promise<void>): Promise<string[]> {
  const wrong = new Set<string>();
  let isDone = false;
  const call = async ({ from, address, isFiltered }: Path) => {
    const check = (what: string, outcome: string, isAllowed: boolean) => {
      if ((outcome === "open") !== isAllowed) wrong.add(`${what} to ${address}: ${outcome}`);
    };
    do {
      check("open connection", await from.peer.echo(address, 30_000), true);
      for (const protocol of PROTOCOLS) {
        const attempt = { protocol, address, port: ALLOWED };
        check(`allowed ${protocol}`, await from.peer.try(attempt, 30_000), true);
        if (!isFiltered) continue;
        check(`denied ${protocol}`, await from.peer.try({ ...attempt, port: DENIED }, 5), false);
      }
    } while (!isDone);
  };
  const working = work().finally(() => {
    isDone = true;
  });
  await Promise.all([working, ...paths.map(call)]);
  return [...wrong];
}

/** Counts the denied packets that pass all other chains, however late an answer would come. */
const LEAKS = `table inet leaks {
  chain input { type filter hook input priority 1000; meta l4proto { tcp, udp } th dport ${DENIED} counter; }
}`;

kernelSuite("an upgrade by the guide", () => {
  it.each([
    ["0.8.0", "ordered", PREVIOUS_COMMIT],
    ["0.3.2", "allow-only", OLD_COMMIT],
  ] as const)(
    "from %s with %s rules drops no allowed packet and lets no denied one through",
    { timeout: 400_000 },
    async (version, layout, commit) => {
      const rulesets = LAYOUTS[layout];
      const release = await unpackRelease(commit);
      onTestFinished(() => rm(release, { recursive: true, force: true }));
      // In the first test of this process, the server and all clients get the release's keys.
      const keys = await loadReleased(release, "test-server/src/test-keys.ts").testKeys();
      const args = ["--addresses", ADDRESSES.hv];
      const released = { args, main: join(release, "services/agent/src/main.ts") };
      await using lab = await Lab.start({
        hosts: {
          hv: { addresses: [`${ADDRESSES.hv}/24`], labels: "app=a", agent: released },
          outside: { addresses: [`${ADDRESSES.outside}/24`] },
        },
        guests: {
          db: { host: "hv", address: ADDRESSES.db, labels: "app=a" },
          web: { host: "hv", address: ADDRESSES.web, labels: "app=a" },
        },
        ports,
        plane: { root: release },
        documents: [ENFORCED, ...rulesets].map((each) => JSON.stringify(each)).join("\n---\n"),
      });
      const { plane } = lab;
      const [host, outside, web] = [lab.host("hv"), lab.host("outside"), lab.host("web")];
      const paths = [
        { from: outside, address: ADDRESSES.hv, isFiltered: true },
        { from: outside, address: ADDRESSES.web, isFiltered: true },
        { from: web, address: ADDRESSES.db, isFiltered: true },
        { from: host, address: ADDRESSES.outside, isFiltered: layout === "ordered" },
      ];
      const machines = [host, outside, lab.host("db"), web];
      for (const machine of machines) await machine.nft(LEAKS);
      const before = await awaitRecording(host);
      for (const { from, address } of paths) {
        await from.peer.hold(address, { protocol: "tcp", address, port: ALLOWED }, 30_000);
        expect(await from.peer.try({ protocol: "tcp", address, port: ONCE }, 30_000)).toBe("open");
      }

      const wrong = await underTraffic(paths, async () => {
        const newCli = async (...args: string[]) => {
          const { code, stdout, stderr } = await plane.spawn(args);
          expect(code, `${args.join(" ")}\n${stdout}${stderr}`).toBe(0);
          return stdout;
        };
        const change = (port: number) =>
          JSON.stringify(ruleset("later", { rules: [rule("allow", port)] }));
        const apply = ["apply", "-f", "-", "--wait=120"];
        const { commits } = await lab.json("history");

        await plane.must(["doctor"]);
        await newCli("backup", lab.file("before.backup"));
        await newCli("keys", "init", keys, "--url", plane.nats.url);
        await newCli("keys", "apply", keys);
        expect(await plane.spawn(apply, change(9000))).toMatchObject({
          code: EXIT_CODES.refused,
          stderr: expect.stringContaining("upgrade"),
        });

        await plane.stop();
        await plane.add("control-plane");
        await plane.ready();
        await newCli("topology", "apply");
        expect(await lab.json("history")).toMatchObject({ commits });
        await lab.synced(["hv"]);
        // The host takes the change. Its guests keep their rules, and nothing calls them current.
        const held = await plane.spawn(["apply", "-f", "-", "--wait=10"], change(9001));
        expect(held.code, held.stdout + held.stderr).toBe(EXIT_CODES["not-converged"]);
        await lab.synced(["hv"]);
        const guests = (await plane.operator.statuses()).filter((each) => each.host === "hv");
        const frozen = { state: AgentState.DEGRADED, cause: expect.stringMatching(/agent of hv$/) };
        expect(guests).toMatchObject([frozen, frozen]);
        const isUnsupported = /unsupported/i.test((await plane.spawn(["status"])).stdout);
        expect(isUnsupported).toBe(commit === OLD_COMMIT);

        expect(await host.agent.stop()).toBe(0);
        host.startAgent({ args: [...args, "--drift-interval-ms", "1000"] });
        const status = async () => JSON.stringify((await host.agent.status()) ?? {});
        const isUp = (text: string) =>
          text.includes('"phase":"open"') && text.includes('"bound":2');
        await eventually("the new agent has its guests", status, isUp, DEADLINE_MS);
        await lab.synced();
        await plane.must(apply, change(9002));
        expect(await newCli("status", "--check")).not.toContain(version);
        await newCli("doctor");
      });
      expect(wrong).toEqual([]);
      for (const machine of machines) {
        expect(await machine.nft("list", "table", "inet", "leaks")).toContain("packets 0 ");
      }

      await expectFlows(plane, ["app=a"], ONCE, ["db 1", "hv 1", "web 1"]);
      await expectFlows(plane, ["app=a", "--outbound"], ONCE, [`${ADDRESSES.outside} 1`, "db 1"]);
      expect(await flowTables(host)).toEqual(before);
      expect(await host.agent.status(), host.agent.log).toMatchObject({
        driftCount: 0,
        flows: { driftCount: 0, problems: [] },
      });
      expect(host.agent.log).not.toMatch(/repaired|recording failed/);

      for (const suffix of ["", "_out", "_guests"])
        await host.nft(`flush table inet ringwall_seen${suffix}`);
      const isRepaired = (log: string) => log.match(/flow table repaired/g)?.length === 3;
      await eventually("real drift is reported", () => host.agent.log, isRepaired, DEADLINE_MS);
      expect(await host.agent.status()).toMatchObject({ flows: { driftCount: 3 } });
    },
  );
});
