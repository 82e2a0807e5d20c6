/** What real agents let through when another program flushes the ruleset, and when they then fail. */
import { chmod, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Attempt } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { RINGWALL } from "../../support/kernel/route-fleet.ts";
import type { Host } from "../../support/lab/host.ts";
import { DEADLINE_MS, Lab } from "../../support/lab/lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** What Debian's /etc/nftables.conf does. */
const STOCK_RULES = `flush ruleset
table inet filter {
${["input", "forward", "output"].map((hook) => `chain ${hook} { type filter hook ${hook} priority filter; }`).join("\n")}
}`;

const DOCUMENTS = `{ kind: Inventory, name: closed, selector: role=db, mode: enforced }
---
{ kind: Ruleset, name: db, scope: role=db, rules: [{ peers: [role=web], ports: [5432, 5432/udp] }] }`;

const HOST_TABLES = ["inet ringwall", "inet ringwall_guests"];
const PROTOCOLS = ["tcp", "udp"] as const;

/** `db` and its guest `vm` are enforced. Its guest `bystander` is not. */
async function startLab(): Promise<Lab> {
  const lab = await Lab.start({
    hosts: { db: { labels: "role=db" }, web: { labels: "role=web" }, stranger: {} },
    guests: {
      vm: { host: "db", address: "10.30.0.2", labels: "role=db" },
      bystander: { host: "db", address: "10.30.0.3", labels: "role=other" },
    },
    ports: PROTOCOLS.map((protocol) => ({ protocol, port: 5432 })),
    documents: DOCUMENTS,
  });
  return lab.setUp(() => isGuarded(lab.host("db")));
}

const hasTables = (host: Host, names: readonly string[], isWanted = true) =>
  eventually(
    `${isWanted ? "the tables" : "none of"} ${names}`,
    async () => (await host.nft("list", "tables")).split("\n").map((line) => line.trim()),
    (listed) => names.every((name) => listed.includes(`table ${name}`) === isWanted),
    DEADLINE_MS,
  );

const GUARDS = ["inet ringwall_guard", "inet ringwall_guard_guests"];
const isGuarded = (host: Host) => hasTables(host, GUARDS);

function callsTo(lab: Lab, ...names: string[]): Attempt[] {
  return names.flatMap((name) =>
    PROTOCOLS.map((protocol) => ({ protocol, address: lab.host(name).address(), port: 5432 })),
  );
}

async function outcomes(lab: Lab, from: string, to: string[], waitMs = 1000): Promise<string[]> {
  const results = await lab.host(from).peer.tryAll(callsTo(lab, ...to), waitMs);
  return [...new Set(results.map(({ outcome }) => outcome))];
}

kernelSuite("another program's flush", () => {
  it("opens neither a host nor its guest, ten times, and a killed agent cuts off neither", {
    tags: "core",
    timeout: 300_000,
  }, async () => {
    await using lab = await startLab();
    const [db, web, stranger] = [lab.host("db"), lab.host("web"), lab.host("stranger")];
    await writeFile(lab.file("nftables.conf"), STOCK_RULES);
    const held = callsTo(lab, "db", "vm").filter(({ protocol }) => protocol === "tcp");
    for (const call of held) await web.peer.hold(call.address, call, ANSWER_MS);

    let isReloading = true;
    const answered: string[] = [];
    const retry = async (call: Attempt) => {
      while (isReloading)
        if ((await stranger.peer.try(call, 10)) === "open") answered.push(JSON.stringify(call));
    };
    const retries = Promise.all(callsTo(lab, "db", "vm").map(retry));
    try {
      for (let round = 0; round < 10; round++) {
        await db.nft("-f", lab.file("nftables.conf"));
        expect(await outcomes(lab, "stranger", ["bystander"], ANSWER_MS)).toEqual(["open"]);
        await hasTables(db, HOST_TABLES);
      }
    } finally {
      isReloading = false;
      await retries;
    }
    expect(answered).toEqual([]);
    for (const { address } of held) expect(await web.peer.echo(address, ANSWER_MS)).toBe("open");
    expect(await outcomes(lab, "web", ["db", "vm"], ANSWER_MS)).toEqual(["open"]);

    db.agent.signal("SIGSTOP");
    await db.nft("-f", lab.file("nftables.conf"));
    expect(await outcomes(lab, "stranger", ["db", "vm"])).toEqual(["silent"]);
    await db.stopAgent("crash");
    await hasTables(db, GUARDS, false);
    expect(await outcomes(lab, "web", ["db", "vm"], ANSWER_MS)).toEqual(["open"]);
  });

  it("leaves saved rulesets loadable, and the guards are no fault", async () => {
    await using lab = await startLab();
    const db = lab.host("db");
    const saved = lab.file("saved.nft");
    await db.sh(`iptables -A INPUT -p tcp --dport 9 -j DROP; iptables-save | iptables-restore
      iptables -F; nft delete table ip filter
      (echo 'flush ruleset'; nft list ruleset) > ${saved}; grep -q 'flags owner' ${saved}`);
    for (let round = 0; round < 2; round++) await db.nft("-f", saved);
    await lab.synced();
    await isGuarded(db);
    const report = await db.sh(`RINGWALL_STATE_DIR=${db.stateDir} ${RINGWALL} doctor --host || :`);
    expect(report).not.toMatch(/guard/);
    expect(db.agent.log).not.toMatch(/guards against a flush/);

    const down = () => db.sh(`${RINGWALL} agent down --state-dir ${db.stateDir} 2>&1`);
    expect(await down()).toContain("an agent is running");
    await hasTables(db, HOST_TABLES);

    await db.stopAgent();
    await hasTables(db, GUARDS, false);
    expect(await down()).not.toContain("an agent is running");
    await db.nft("-f", saved);
    await hasTables(db, GUARDS, false);
    expect(await outcomes(lab, "web", ["db", "vm"], ANSWER_MS)).toEqual(["open"]);
    expect(await outcomes(lab, "stranger", ["db", "vm"])).toEqual(["silent"]);
  }, 300_000);

  it.each([
    ["ringwall_guard_draft", "not guarded"],
    ["ringwall_guard_guests_draft", "guests not guarded"],
  ])(
    "is a problem of the host while nft refuses %s",
    { timeout: 300_000 },
    async (table, reason) => {
      await using lab = await startLab();
      const db = lab.host("db");
      const [nft, broken] = [join(db.directory, "nft"), join(db.directory, "broken")];
      await writeFile(
        nft,
        `#!/bin/sh
      [ "$*" = "-f -" ] || exec nft "$@"
      script=$(cat)
      case "$script" in *${table}*) [ -e ${broken} ] && { echo 'Error: no memory' >&2; exit 1; } ;; esac
      printf '%s\\n' "$script" | nft -f -`,
        { mode: 0o755 },
      );
      await db.stopAgent();
      await writeFile(broken, "");
      db.startAgent({ args: ["--nft", nft] });
      await lab.shows("get workloads db", new RegExp(`DEGRADED ${reason}: .*no memory`));
      expect(await outcomes(lab, "web", ["db", "vm"], ANSWER_MS)).toEqual(["open"]);
      await rm(broken);
      await lab.synced();
      await isGuarded(db);
    },
  );

  it("stays closed and is reported while the repair fails, until the mode changes", async () => {
    await using lab = await startLab();
    const db = lab.host("db");
    const [nft, broken] = [join(db.directory, "nft"), join(db.directory, "broken")];
    await writeFile(
      nft,
      `#!/bin/sh
      [ -e ${broken} ] && { echo 'Error: Cannot allocate memory' >&2; exit 1; }
      case " $* " in *" -i "*) exit 1 ;; esac
      exec nft "$@"`,
    );
    await chmod(nft, 0o755);
    await db.stopAgent();
    db.startAgent({ args: ["--nft", nft] });
    await lab.synced();
    await isGuarded(db);

    await writeFile(broken, "");
    await db.nft("flush", "ruleset");
    await lab.shows("get workloads db", /DEGRADED/);
    await lab.shows("get workloads vm", /DEGRADED/);
    expect(await outcomes(lab, "stranger", ["db", "vm"])).toEqual(["silent"]);

    await lab.apply(DOCUMENTS.replace("enforced", "visibility"));
    await hasTables(db, GUARDS, false);
    expect(await outcomes(lab, "stranger", ["db", "vm"], ANSWER_MS)).toEqual(["open"]);

    await rm(broken);
    await lab.apply(DOCUMENTS);
    await lab.synced();
    await isGuarded(db);
  }, 400_000);
});
