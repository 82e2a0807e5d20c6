import { spawnSync } from "node:child_process";
import { compileNftables } from "@ringwall/agent";
import { inNetns, type LabHost, Netlab } from "@ringwall/devenv";
import { renderPolicies } from "@ringwall/engine/testing";
import {
  admitTree,
  downgradeUnlessWritten,
  hasErrors,
  isCidr,
  LIMITS,
  parsePorts,
  readTree,
  type WorkloadSpec,
} from "@ringwall/policy";
import { EnforcementMode } from "@ringwall/wire";
import * as fc from "fast-check";
import { afterAll, beforeAll, expect, it } from "vitest";
import { policyOf } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const RUNS = Number(process.env.RINGWALL_ADMITTED_RUNS ?? 25);
/** Number of trees checked by one nft process, because starting nft takes longer than the check. */
const TREES_PER_RUN = 10;
const NFT_MS = 20_000;
/** The agent's timeout for nft. */
const AGENTS_NFT_MS = 120_000;

const octet = fc.oneof(fc.constantFrom("0", "1", "10", "127", "255", "256", "010"), fc.nat(255));
const v4 = fc.tuple(octet, octet, octet, octet).map((parts) => parts.join("."));
const group = fc.oneof(
  fc.constantFrom("", "0", "ffff", "FE80"),
  fc.nat(65_535).map((n) => n.toString(16)),
);
const v6 = fc.oneof(
  fc.ipV6(),
  fc.constantFrom("::", "::1", "fe80::1%eth0", "2001:DB8::", "64:ff9b::"),
  v4.map((address) => `::ffff:${address}`),
  v4.map((address) => `::${address}`),
  fc.array(group, { minLength: 2, maxLength: 8 }).map((groups) => groups.join(":")),
);
const length = fc.oneof(
  fc.constantFrom("", "/0", "/32", "/96", "/128", "/08"),
  fc.nat(129).map((n) => `/${n}`),
);
const space = fc.constantFrom("", "", "", " ", "\t", "\u00a0");
// Admission rejects a whole tree for one invalid part, so generate only valid parts.
const cidr = fc
  .tuple(space, fc.oneof(v4, v6), length, space)
  .map((parts) => parts.join(""))
  .filter(isCidr);

const port = fc.oneof(
  fc.constantFrom("0", "65535", "65536", "00022", " 80 ", "1-0"),
  fc.nat(65_535).map(String),
);
const ports = fc
  .oneof(
    port,
    fc.tuple(port, port).map(([first, last]) => `${first}-${last}`),
  )
  .filter((text) => typeof parsePorts(text) === "object");
const entry = fc.oneof(
  fc.record({
    protocol: fc.constantFrom("tcp", "UDP", " udp "),
    ports: fc.array(ports, { maxLength: 40 }),
  }),
  fc.constant({ protocol: "icmp" }),
);
const name = fc.stringMatching(/^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/);
/** Awkward names: quotes, newlines, non-Latin text, and text longer than an nft comment may be. */
const words = fc.oneof(
  fc.string({ unit: "binary", maxLength: 200 }),
  fc.constantFrom('"; flush ruleset', "a\nb", "größer", "x".repeat(4_000), "\\", "$(id)"),
);
const rule = fc.record(
  {
    name: words,
    id: fc.uuid(),
    peers: fc.array(
      fc.oneof(
        cidr.map((text) => ({ cidr: text })),
        fc.constant({ addressGroup: "group" }),
      ),
      { minLength: 1, maxLength: 30 },
    ),
    entries: fc.array(entry, { minLength: 1, maxLength: 4 }),
  },
  { requiredKeys: ["peers", "entries"] },
);
const tree = fc.record({
  ruleset: name,
  rules: fc.array(rule, { minLength: 1, maxLength: 4 }),
  group: fc.array(cidr, { minLength: 1, maxLength: 200 }),
});

type Written = typeof tree extends fc.Arbitrary<infer Value> ? Value : never;

kernelSuite("any configuration that passes admission", () => {
  let lab: Netlab;
  let host: LabHost;

  beforeAll(async () => {
    lab = await Netlab.open("a");
    host = await lab.addHost("host", ["10.1.0.1/8"]);
  });

  afterAll(async () => {
    await lab?.[Symbol.asyncDispose]();
  });

  /** Feeds a script to the host's nft and returns its exit status and error output. */
  function load(args: readonly string[], input: string, timeout: number) {
    const [binary = "ip", ...rest] = inNetns(host.netns, ["nft", ...args, "-f", "-"]);
    const { status, stderr } = spawnSync(binary, rest, { input, encoding: "utf8", timeout });
    return { status, stderr };
  }

  /**
   * Returns the nft script for a host in the tree's scope, or undefined if the tree is not
   * admitted.
   */
  function scriptOf({ ruleset, rules, group }: Written): string | undefined {
    // JSON is YAML.
    const file = (type: string, name: string, document: object) => ({
      layer: "core" as const,
      path: `policy/${type}/${name}/${type}.yaml`,
      text: JSON.stringify({ ...document, name }),
    });
    const reading = readTree([
      file("ruleset", ruleset, { kind: "Ruleset", scope: { app: "a" }, rules }),
      file("address-group", "group", { kind: "AddressGroup", cidrs: group }),
    ]);
    // Existing trees may contain what admission refuses in new files. Hosts must load that too.
    if (hasErrors(downgradeUnlessWritten(admitTree(reading)))) return undefined;
    const workload: WorkloadSpec = {
      id: "w",
      labels: { app: "a" },
      addresses: ["10.1.0.1"],
      rows: [],
      outbounds: [],
      presence: "live",
      enforced: true,
    };
    const policy = renderPolicies(reading.configuration, [workload]).get("w");
    if (policy === undefined) throw new Error("the workload has no policy");
    return compileNftables(policy, {});
  }

  it("compiles to scripts that nft accepts, for arbitrary addresses, ports, names and sizes", async () => {
    let admitted = 0;
    const trees = fc.array(tree, { minLength: TREES_PER_RUN, maxLength: TREES_PER_RUN });
    await fc.assert(
      fc.property(trees, (written) => {
        const scripts = written.map(scriptOf).filter((script) => script !== undefined);
        admitted += scripts.length;
        expect(load(["-c"], scripts.join("\n"), NFT_MS)).toEqual({ status: 0, stderr: "" });
      }),
      { numRuns: RUNS },
    );
    expect(admitted).toBeGreaterThan((RUNS * TREES_PER_RUN) / 2);
  });

  it("loads into the kernel with the maximum number of rules", () => {
    const rules = Array.from({ length: LIMITS.rulesPerPolicy }, (_, index) => ({
      id: `rule-${index}`,
      to: "tcp 80",
      from: [`10.2.${index >> 8}.${index & 255}/32`],
    }));
    const script = compileNftables(policyOf(EnforcementMode.ENFORCED, rules), {});
    expect(load([], script, AGENTS_NFT_MS)).toEqual({ status: 0, stderr: "" });
  }, 180_000);
});
