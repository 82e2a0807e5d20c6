import { create } from "@bufbuild/protobuf";
import { documentPath } from "@ringwall/policy";
import { EstateFileSchema, Layer } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { SnapshotOperator } from "../../connection/snapshot-file.ts";
import { runCli } from "../../testing/index.ts";

const FLEET = create(EstateFileSchema, {
  environment: "prod",
  workloads: [
    { id: "web-1", labels: { role: "web" }, addresses: ["10.0.0.1"] },
    { id: "web-2", labels: { role: "web" }, addresses: ["10.0.0.2"] },
    { id: "db-1", labels: { role: "db" }, addresses: ["10.0.0.3"] },
  ],
});

it.each(["web-1", "role=web"])("explain %s --json has a reason, and no cause", async (from) => {
  const { output } = await runCli(["explain", from, "db-1", "5432/tcp", "--json"], {
    connect: () => Promise.resolve(new SnapshotOperator(FLEET)),
  });
  expect(output).toContain("passes in visibility mode: there is no rule");
  expect(output).not.toContain('"cause"');
});

const RULESETS = {
  db: "scope: role=db\nrules: [{ peers: [10.0.1.0/24], ports: [5432] }]",
  jail: "scope: role=jail\noutbound: [{ action: deny, peers: [10.0.0.0/8], ports: [5432] }]\ntier: admin",
};

/** `db-1` and `cache-1` share 10.0.2.100, and `web-1` and `jail-1` share 10.0.1.100. */
const ENFORCED = create(EstateFileSchema, {
  environment: "prod",
  files: Object.entries(RULESETS).map(([name, body]) => ({
    layer: Layer.CORE,
    path: documentPath("Ruleset", name),
    data: new TextEncoder().encode(`kind: Ruleset\nname: ${name}\n${body}\n`),
  })),
  workloads: Object.entries({
    "web-1": ["10.0.1.1", "10.0.1.100"],
    "web-2": ["10.0.1.2", "10.0.9.2"],
    "jail-1": ["10.0.1.3", "10.0.1.100"],
    "db-1": ["10.0.2.1", "10.0.2.100", "10.0.2.200"],
    "db-2": ["10.0.2.2", "10.0.2.200"],
    "cache-1": ["10.0.3.1", "10.0.2.100"],
  }).map(([id, addresses]) => ({
    id,
    labels: { role: id.slice(0, -2) },
    addresses,
    enforced: true,
    leased: true,
  })),
  // Without a status, no denial of these two would be certain.
  hostStatuses: ["jail-1", "cache-1"].map((workload) => ({
    workload,
    facts: { always_accept: "" },
  })),
});

describe("explain --expect-verdict asks both ends", () => {
  const explain = (question: string, ...flags: string[]) =>
    runCli(["explain", ...question.split(" "), "5432/tcp", ...flags], {
      connect: () => Promise.resolve(new SnapshotOperator(ENFORCED)),
    });

  it.each([
    ["a prefix whose workloads allow it", "web-1 10.0.2.0/30", ["allowed"]],
    ["a prefix with a workload that denies it", "web-1 10.0.0.0/16", []],
    ["a prefix whose only workload denies it", "web-1 10.0.3.0/24", []],
    ["a prefix in which the source denies everything", "jail-1 10.0.2.0/24", ["denied"]],
    ["the address of a workload that denies it", "web-1 10.0.3.1", ["denied"]],
    ["a shared address at which all allow it", "web-1 10.0.2.200", ["allowed"]],
    ["a shared address at which one denies it", "web-1 10.0.2.100", []],
    ["a prefix with only such an address", "web-1 10.0.2.100/30", []],
    ["a source prefix with a workload that may not send", "10.0.1.0/30 db-1", []],
    ["a shared source address from which one may not send", "10.0.1.100 db-1", []],
    ["a source prefix with only such an address", "10.0.1.100/30 db-1", []],
    ["a source of whose addresses one is denied", "web-2 db-1", []],
    ["its other address", "10.0.1.2 db-1", ["allowed"]],
  ])("for %s", async (_, question, met) => {
    const codes = [];
    for (const verdict of ["allowed", "denied"])
      codes.push((await explain(question, "--expect-verdict", verdict)).code);
    expect(codes).toEqual(["allowed", "denied"].map((each) => (met.includes(each) ? 0 : 1)));
  });

  it.each(["10.0.3.0/24", "10.0.2.100"])("and so does `allowed` in JSON, for %s", async (to) => {
    const { stdout } = await explain(`web-1 ${to}`, "--json");
    expect(JSON.parse(stdout)).toMatchObject({
      allowed: false,
      verdict: "mixed",
      groups: [{ verdict: "denied", destinations: ["cache-1"] }, { verdict: "allowed" }],
    });
  });
});
