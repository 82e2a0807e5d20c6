/** What `doctor --host` and `explain` say about other firewalls, beside what happens to real calls. */
import { chmod, cp, mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { testKeys } from "@ringwall/testkit";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { RINGWALL } from "../../support/kernel/route-fleet.ts";
import { withUfw } from "../../support/kernel/ufw.ts";
import { Lab } from "../../support/lab/lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

const rules = (...ports: number[]) =>
  `{ kind: Ruleset, name: db, scope: role=db, rules: [{ peers: [role=web], ports: [${ports}] }] }`;

const nftTable = (...lines: string[]) => `nft -f - <<'END'
table inet own {
  set friends { type ipv4_addr; elements = { 10.1.0.2 }; }
  chain in {
    type filter hook input priority 10; policy drop;
    ct state vmap { established : accept, related : accept, invalid : drop }
    iif lo accept
    meta l4proto ipv6-icmp accept
    ${lines.join("\n")}
  }
}
END`;

/** The rules with which ufw and most scripts begin. */
const iptables = (program: string) => `${program} -A INPUT -i lo -j ACCEPT
  ${program} -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
  ${program} -P INPUT DROP`;

/** Like the agent's systemd unit. */
const AS_NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"].concat(
  ["--inh-caps", "--ambient-caps", "--bounding-set"].map((set) => `${set}=-all,+net_admin`),
);

kernelSuite("another firewall's input chain", () => {
  let lab: Lab;
  const sh = (script: string) => withUfw(lab.host("db"), script);
  const call = (from = "web", waitMs = ANSWER_MS) => lab.probe(from, "db", 5432, waitMs);

  async function doctor(): Promise<Record<string, string>[]> {
    const { stateDir } = lab.host("db");
    const report = await sh(`RINGWALL_STATE_DIR=${stateDir} ${RINGWALL} doctor --host --json || :`);
    const checks: Record<string, string>[] = JSON.parse(report).checks;
    return checks.filter(
      ({ subject, verdict }) => subject === "other firewalls" && verdict !== "ok",
    );
  }

  beforeAll(async () => {
    const web = { labels: "role=web" };
    lab = await Lab.start({
      hosts: { db: {}, web, web2: web },
      ports: [{ protocol: "tcp", port: 5432 }],
    });
    const db = lab.host("db");
    const keys = join(db.directory, "keys");
    await cp(join(await testKeys(), "everything"), keys, { recursive: true });
    await mkdir(db.stateDir);
    await chmod(dirname(db.directory), 0o755);
    await db.sh(`chown -R 65534:65534 ${keys} ${db.stateDir}`);
    await lab.admit("db", "role=db");
    await lab.apply(rules(5432));
    db.startAgent({ keys, wrapper: AS_NOBODY });
    await lab.synced();
  }, 300_000);

  afterEach(() =>
    sh(`ufw --force disable; iptables-legacy -F; iptables-legacy -P INPUT ACCEPT
      nft list tables | grep -v ringwall | sed 's/^/delete /' | nft -f -`),
  );

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it.each([
    ["iptables INPUT drops tcp/5432 over IPv4", iptables("iptables")],
    ["iptables-legacy INPUT drops tcp/5432 over IPv4", iptables("iptables-legacy")],
    ["ufw (iptables INPUT) drops tcp/5432 over IPv4", "ufw --force enable"],
    ["nftables inet own in drops tcp/5432,", nftTable("tcp dport { 80, 6000-7000 } accept")],
    [
      "iptables INPUT drops tcp/5432 over IPv4",
      "iptables -A INPUT -p tcp -m multiport --dports 80,5000:6000 -j REJECT",
    ],
  ])(
    "is named by doctor, whose fix works: %s",
    async (found, enable) => {
      await sh(enable);
      expect(await call("web", 1000)).not.toBe("open");
      const checks = await doctor();
      expect(checks[0]).toMatchObject({ verdict: "warn", found: expect.stringContaining(found) });
      for (const { todo = "" } of checks)
        for (const [, command = ""] of todo.matchAll(/`(.*?)`/g)) await sh(command);
      expect(await call()).toBe("open");
      expect(await doctor()).toEqual([]);
    },
    120_000,
  );

  it("is named with the callers that it drops, if it accepts others", async () => {
    await sh(nftTable("ip saddr @friends tcp dport 5432 accept", "meta nfproto ipv6 accept"));
    expect([await call("web"), await call("web2", 1000)]).toEqual(["open", "silent"]);
    const found = expect.stringContaining("drops tcp/5432 from 10.1.0.3/32, which");
    expect(await doctor()).toMatchObject([{ found }]);
  }, 120_000);

  it.each([
    [
      "a chain of its own accepts the port",
      `${iptables("iptables")}; iptables -N apps; iptables -A INPUT -j apps
      iptables -A apps -s 10.1.0.0/24 -i eth0 -p tcp --dport 5000:6000 -m comment --comment '-j DROP' -j ACCEPT`,
    ],
    [
      "a rule that is not understood may accept it",
      `${iptables("iptables")}
      iptables -A INPUT -m ttl --ttl-gt 5 -j ACCEPT`,
    ],
    ["a rule that is not understood may drop it", "iptables -A INPUT -m ttl --ttl-lt 5 -j DROP"],
    [
      "NAT leads the call to an open port",
      `${iptables("iptables")}
      iptables -A INPUT -p tcp --dport 15432 -j ACCEPT
      iptables -t nat -A PREROUTING -m addrtype --dst-type LOCAL -p tcp --dport 5432 -j REDIRECT --to-ports 15432`,
    ],
    ["the table is dormant", `${nftTable()}\nnft add table inet own '{ flags dormant; }'`],
    ["ufw limits the port", "ufw --force enable; ufw limit 5432/tcp"],
  ])(
    "raises no alarm if %s",
    async (name, enable) => {
      if (name.startsWith("NAT"))
        await lab.host("db").peer.serve([{ protocol: "tcp", port: 15_432 }]);
      await sh(enable);
      expect(await call()).toBe("open");
      expect(await doctor()).toEqual([]);
    },
    120_000,
  );

  it("is a gap in explain, as the firewall and the policy change, from an agent that is not root", async () => {
    const gap = /another firewall on db drops this traffic \(iptables INPUT\)/;
    const noGap = /^(?![\s\S]*another firewall)[\s\S]*ALLOWED/;
    await sh(iptables("iptables"));
    await lab.shows("explain web db 5432/tcp", gap);
    await sh("iptables -A INPUT -p tcp --dport 5432 -j ACCEPT");
    await lab.shows("explain web db 5432/tcp", noGap);
    await lab.apply(rules(5432, 6379));
    await lab.shows("explain web db 6379/tcp", gap);
    await sh("iptables -P INPUT ACCEPT");
    await lab.shows("explain web db 6379/tcp", noGap);
  }, 300_000);
});
