import { create } from "@bufbuild/protobuf";
import {
  connectionChanges,
  connectionVerdict,
  FleetModel,
  SetNames,
  testFindings,
} from "@ringwall/analysis";
import { parseConnectionTarget } from "@ringwall/client";
import { assembleConfiguration, readDocuments, workloadSpec } from "@ringwall/policy";
import { Presence, StatusReason, WorkloadRecordSchema, WorkloadStatusSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { connectionLines, connectionsJson } from "./connections.ts";
import { formatExplanation } from "./explanation.ts";
import { PLAIN } from "./paint.ts";

const INBOUND = `kind: Ruleset
name: db
scope: role=db
rules:
  - name: sql
    peers: [{ workloads: "*" }, { cidr: 10.0.0.0/24 }]
    entries: [{ protocol: tcp, ports: [5432, 6432] }, { protocol: icmp, types: [echo-request] }]
---
kind: Ruleset
name: guard
tier: admin
scope: role=*
rules:
  - { name: web, action: pass, peers: [{ workloads: role=web }], entries: [{ protocol: tcp }] }
  - { name: no-lab, action: deny, peers: [{ workloads: role=lab }], entries: [{ protocol: any }] }
`;
const OUTBOUND = `${INBOUND}---
kind: Ruleset
name: web
scope: role=web
outbound:
  - name: sql
    peers: [{ workloads: role=db }]
    entries: [{ protocol: tcp, ports: [5432] }]
  - name: payments
    peers: [{ cidr: 203.0.113.0/24, except: [203.0.113.128/25] }]
    entries: [{ protocol: tcp, ports: [443] }]
`;

const RECORDS = ["db", "web", "lab", "ops"].map((role, at) =>
  create(WorkloadRecordSchema, {
    id: `${role}-1`,
    labels: { role },
    enforced: true,
    leased: true,
    addresses: [`10.0.0.${at + 1}`],
    presence: role === "lab" ? Presence.EXPIRED : Presence.LIVE,
  }),
);
const WORKLOADS = RECORDS.map(workloadSpec);

function treeOf(text: string) {
  const { documents, findings } = readDocuments(text, "policy.yaml");
  expect(findings).toEqual([]);
  return assembleConfiguration(documents);
}

function explain(from: string, to: string, target: string, frozen?: string) {
  const { configuration } = treeOf(OUTBOUND);
  const facts = {
    always_accept: "tcp/22,vrrp",
    always_send: "udp/53",
    always_send_agent: "tcp/4222",
  };
  const statusOf = (workload: string) =>
    create(WorkloadStatusSchema, {
      workload,
      session: 1n,
      ackedVersion: 1n,
      facts,
      reason: workload === frozen ? StatusReason.AGENT_TOO_OLD : StatusReason.UNSPECIFIED,
    });
  const query = { from, to, ...parseConnectionTarget(target) };
  const fleet = new FleetModel(
    RECORDS,
    RECORDS.map(({ id }) => statusOf(id)),
  );
  const verdict = connectionVerdict(configuration, fleet, query);
  return {
    ...verdict,
    text: formatExplanation(PLAIN, { from, to, target, ...verdict }).join("\n"),
  };
}

describe("explain", () => {
  it("shows the rules of both ends, with the pass rule that led there", () => {
    expect(explain("web-1", "db-1", "5432/tcp").text).toMatchInlineSnapshot(`
      "ALLOWED  web-1 → db-1 5432/tcp
        outbound from web-1 (enforced mode)
          ✓ web/sql: workloads role=db by tcp 5432
            covers 10.0.0.1/32
        inbound to db-1 (enforced mode)
          ↓ guard/web (admin pass)
            workloads role=web by tcp every port
            covers 10.0.0.2/32
          ✓ db/sql: workloads *, 10.0.0.0/24 by tcp 5432, 6432
            covers 10.0.0.2/32"
    `);
  });

  it("names the source as the end that denies", () => {
    const { text, by, deniedBy } = explain("web-1", "db-1", "6432/tcp");
    expect([by, deniedBy]).toEqual([
      "none",
      { end: "source", workload: "web-1", closedBy: ["web"] },
    ]);
    expect(text).toMatchInlineSnapshot(`
      "DENIED  web-1 → db-1 6432/tcp
        outbound from web-1 (enforced mode)
          ✗ no rule allows it, and ruleset "web" closes outbound traffic
          nearest: web/sql, but
            ✗ it allows port 5432, not 6432
        inbound to db-1 (enforced mode)
          ↓ guard/web (admin pass)
            workloads role=web by tcp every port
            covers 10.0.0.2/32
          ✓ db/sql: workloads *, 10.0.0.0/24 by tcp 5432, 6432
            covers 10.0.0.2/32"
    `);
  });

  it("names the deny rule and the former holder of a denied address", () => {
    const { text, reason } = explain("10.0.0.3", "db-1", "5432/tcp");
    expect(reason).toMatchInlineSnapshot(
      `"denied: admin ruleset "guard" rule "no-lab" denies it; the address belonged to the expired workload lab-1"`,
    );
    expect(text).toMatchInlineSnapshot(`
      "DENIED  10.0.0.3 → db-1 5432/tcp  (db-1 is in enforced mode)
        ✗ guard/no-lab (admin deny)
          workloads role=lab by any protocol
          covers 10.0.0.3/32
          the address belonged to the expired workload lab-1"
    `);
  });

  it("says which part of a prefix is denied", () => {
    expect(explain("web-1", "203.0.113.0/24", "443/tcp").text).toMatchInlineSnapshot(`
      "ALLOWED  web-1 → 203.0.113.0/24 443/tcp  (in part)
        outbound from web-1 (enforced mode)
          ✓ web/payments: 203.0.113.0/24 by tcp 443
            covers 203.0.113.0/24
          not to 203.0.113.128/25"
    `);
    expect(explain("web-1", "203.0.113.200", "443/tcp").allowed).toBe(false);
  });

  it("tells ICMP types apart", () => {
    expect(explain("ops-1", "db-1", "icmp").text).toMatchInlineSnapshot(`
      "ALLOWED  ops-1 → db-1 icmp  (db-1 is in enforced mode)
        ✓ db/sql: workloads *, 10.0.0.0/24 by icmp echo-request
          covers 10.0.0.4/32
        only ICMP type echo-request"
    `);
    expect(explain("ops-1", "db-1", "icmp/echo-request").by).toBe("rule");
    expect(explain("ops-1", "db-1", "icmp/timestamp-request").by).toBe("none");
  });

  it("applies an agent's exemption only to its own end", () => {
    expect(explain("web-1", "192.0.2.53", "53/udp").by).toBe("always-send");
    expect(explain("web-1", "db-1", "53/udp").by).toBe("none");
    expect(explain("ops-1", "10.0.0.1", "vrrp").by).toBe("always-accept");
    expect(explain("web-1", "db-1", "22/tcp")).toMatchObject({ by: "none", alwaysAccept: true });
    expect(explain("web-1", "192.0.2.1", "4222/tcp").notes).toEqual([
      "processes of the agent's user on web-1 can always send to this port",
    ]);
  });

  it("says that a connection may pass if only frozen agents deny it", () => {
    expect(explain("lab-1", "db-1", "5432/tcp", "db-1")).toMatchObject({
      allowed: false,
      mayPass: true,
    });
    expect(explain("web-1", "db-1", "6432/tcp", "web-1").mayPass).toBe(true);
    expect(explain("web-1", "db-1", "6432/tcp", "db-1").mayPass).toBeUndefined();
    expect(explain("web-1", "db-1", "80/tcp", "web-1").mayPass).toBeUndefined();
    expect(explain("web-1", "db-1", "22/tcp", "web-1").mayPass).toBe(true);
    expect(explain("lab-1", "db-1", "5432/tcp").mayPass).toBeUndefined();
  });

  it.each(["any", "22", "1-2/tcp", "icmp/nonsense", "47/gre"])(
    "refuses the target %s",
    (target) => {
      expect(() => parseConnectionTarget(target)).toThrow(
        expect.objectContaining({ code: "usage" }),
      );
    },
  );

  it("refuses a connection without a workload, and one between IP versions", () => {
    expect(() => explain("192.0.2.1", "192.0.2.2", "gre")).toThrow(/no rule applies/);
    expect(() => explain("10.0.0.2", "2001:db8::1", "gre")).toThrow(/different IP versions/);
  });
});

describe("plans and tests with outbound rules", () => {
  it("list the connections that close inside and out of the fleet", () => {
    const [before, after] = [treeOf(INBOUND).configuration, treeOf(OUTBOUND).configuration];
    const names = new SetNames(after, WORKLOADS);
    const effect = {
      ...connectionChanges(before, after, WORKLOADS),
      names,
      moves: [],
      routeWarnings: [],
    };
    expect(connectionLines(effect, PLAIN).join("\n")).toMatchInlineSnapshot(`
      "opens 0
      closes 1
        role=web (1) → role=db (1)  tcp/6432, icmp/echo-request
      closes 2 to addresses outside the fleet
        role=web (1) → 0.0.0.0/0; ::/0  any except tcp/443
        role=web (1) → 0.0.0.0/0 without 203.0.113.0/24; ::/0; 203.0.113.128/25  tcp/443"
    `);
    expect(connectionsJson(effect).outbound?.closes[0]?.ports.at(-1)).toMatchObject({
      protocol: "any",
      except: expect.arrayContaining(["tcp", "gre"]),
    });
  });

  it("name the destination and the cause of a failed test", () => {
    const tree = treeOf(`${OUTBOUND}---
kind: ConnectionTests
name: t
tests:
  - { from: role=web, to: 203.0.113.0/25, allowed: [443/tcp], denied: [53/udp, gre] }
  - { from: role=web, to: 203.0.113.0/24, allowed: [443/tcp] }
  - { from: role=ops, to: outside, allowed: [] }
  - { from: role=ops, to: db-1, allowed: [icmp/echo-request], denied: [icmp/redirect, ip-89] }
  - { from: role=web, to: "2001:db8::/32", allowed: [] }
`);
    const status = create(WorkloadStatusSchema, {
      workload: "web-1",
      facts: { always_send: "udp/53" },
    });
    const findings = testFindings(tree, WORKLOADS, undefined, new FleetModel(RECORDS, [status]));
    expect(findings.map(({ path, message }) => `${path}: ${message}`)).toMatchInlineSnapshot(`
      [
        "tests[0].denied[0]: 53/udp passes from web-1 to 203.0.113.0/25: it is an always-send port of web-1",
        "tests[1].allowed[0]: 443/tcp does not pass from web-1 to 203.0.113.128/25: at the source, ruleset "web" closes outbound traffic and no rule allows it; nearest is ruleset "web" outbound rule "payments": 203.0.113.128/25 is not among its peers (203.0.113.0/24 except 203.0.113.128/25)",
        "tests[2].allowed: 0/tcp passes from ops-1 to 0.0.0.0/0: allowed by default: the source has no outbound rules",
        "tests[4].to: no source has the IP version of 2001:db8::/32, so nothing is tested",
      ]
    `);
  });
});

describe("explain, beside a host's own lists", () => {
  const FACTS = {
    always_accept: "tcp/8443@192.0.2.0/28",
    always_send: "udp/53@10.0.9.53/32",
    always_send_agent: "udp/53@10.0.9.53/32",
    fallback: "tcp/22",
  };
  const SSH = `---
{ kind: Ruleset, name: ssh, scope: role=db, rules: [{ name: bastion, peers: [role=bastion], ports: [22] }] }
`;
  const ask = (question, documents = "", facts = {}) => {
    const [from, to, target] = question.split(" ");
    const statuses = RECORDS.map(({ id }) =>
      create(WorkloadStatusSchema, {
        workload: id,
        session: 1n,
        ackedVersion: 1n,
        facts: { ...FACTS, ...facts },
      }),
    );
    const query = { from, to, ...parseConnectionTarget(target) };
    const verdict = connectionVerdict(
      treeOf(OUTBOUND + documents).configuration,
      new FleetModel(RECORDS, statuses),
      query,
    );
    return formatExplanation(PLAIN, { from, to, target, ...verdict }, 80).join("\n");
  };

  it("says that a call passes only through the fallback", () => {
    expect(ask("ops-1 db-1 22/tcp")).toMatchInlineSnapshot(`
      "PASSES  ops-1 → db-1 22/tcp  (db-1 is in enforced mode)
        it passes only through the fallback: db-1 leaves the port open until an
          allow rule lists it or a rule denies it
        nearest: db/sql, but
          ✗ it allows port 5432, 6432, not 22"
    `);
  });

  it("names the deny rule that beats the fallback", () => {
    expect(ask("lab-1 db-1 22/tcp")).toMatchInlineSnapshot(`
      "DENIED  lab-1 → db-1 22/tcp  (db-1 is in enforced mode)
        ✗ guard/no-lab (admin deny)
          workloads role=lab by any protocol
          covers 10.0.0.3/32
          the address belonged to the expired workload lab-1
        it is a fallback port of db-1, but the deny rule guard/no-lab beats the
          fallback"
    `);
  });

  it("names the rule that lists the port, although it has no peers now", () => {
    expect(ask("ops-1 db-1 22/tcp", SSH)).toMatchInlineSnapshot(`
      "DENIED  ops-1 → db-1 22/tcp  (db-1 is in enforced mode)
        it is a fallback port of db-1, but ssh/bastion lists it, so only rules open
          it
        nearest: db/sql, but
          ✗ it allows port 5432, 6432, not 22"
    `);
  });

  it("keeps the list of an agent without a fallback absolute", () => {
    expect(ask("lab-1 db-1 22/tcp", SSH, { always_accept: "tcp/22", fallback: "" })).toMatch(
      /^PASSES/,
    );
  });

  it("applies an absolute entry only to its prefix", () => {
    expect(ask("192.0.2.1 db-1 8443/tcp")).toMatchInlineSnapshot(`
      "PASSES  192.0.2.1 → db-1 8443/tcp  (db-1 is in enforced mode)
        the port is open to 192.0.2.0/28: it is an always-accept port of db-1
        nearest: db/sql, but
          ✗ 192.0.2.1/32 is not among its peers (workloads *; 10.0.0.0/24)
          ✗ it allows port 5432, 6432, not 8443"
    `);
    expect(ask("192.0.2.16 db-1 8443/tcp")).toMatch(/^DENIED {2}/);
  });

  it("lets DNS out only to the resolvers", () => {
    expect(ask("web-1 10.0.9.53 53/udp")).toMatchInlineSnapshot(`
      "PASSES  web-1 → 10.0.9.53 53/udp
        outbound from web-1 (enforced mode)
          ✗ no rule allows it, and ruleset "web" closes outbound traffic
          nearest: web/sql, but
            ✗ 10.0.9.53/32 is not among its peers (workloads role=db)
            ✗ it allows tcp, not udp
        the port is always let out to 10.0.9.53/32: it is an always-send port of
          web-1"
    `);
    expect(ask("web-1 8.8.8.8 53/udp")).not.toMatch(/PASSES|gap|may pass/);
    expect(ask("web-1 8.8.8.8 53/udp", "", { fallback_send: "udp/53" })).toMatchInlineSnapshot(`
      "PASSES  web-1 → 8.8.8.8 53/udp
        outbound from web-1 (enforced mode)
          ✗ no rule allows it, and ruleset "web" closes outbound traffic
          nearest: web/sql, but
            ✗ 8.8.8.8/32 is not among its peers (workloads role=db)
            ✗ it allows tcp, not udp
        it passes only through the fallback: web-1 leaves the port open until an
          admin rule denies it"
    `);
  });

  it("shows a gap if another firewall drops what the rules allow", () => {
    const facts = { other_firewall: "tcp/5432@10.0.0.4/32 iptables INPUT" };
    expect(ask("ops-1 db-1 5432/tcp", "", facts)).toMatchInlineSnapshot(`
      "ALLOWED  ops-1 → db-1 5432/tcp  (db-1 is in enforced mode)
        ✓ db/sql: workloads *, 10.0.0.0/24 by tcp 5432, 6432
          covers 10.0.0.4/32
        gap: another firewall on db-1 drops this traffic (iptables INPUT); allow it
          there too, and run \`ringwall doctor --host\` on that host to check"
    `);
    for (const other of ["web-1 db-1 5432/tcp", "ops-1 db-1 6432/tcp", "lab-1 db-1 5432/tcp"])
      expect(ask(other, "", facts)).not.toContain("firewall");
  });
});
