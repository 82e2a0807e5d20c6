import { Content, pull, RINGWALL, render } from "@ringwall/declared";
import { renderPolicies } from "@ringwall/engine/testing";
import { admitTree, documentPath, readTree, rulesetText } from "@ringwall/policy";
import { bodyDigest } from "@ringwall/rendered";
import * as fc from "fast-check";
import { expect, it } from "vitest";

const ROLES = ["web", "api", "db"];
const WORKLOADS = ROLES.map((role, at) => ({
  id: role,
  labels: { role, env: at === 0 ? "lab" : "prod" },
  addresses: [`10.0.0.${at + 1}`],
  rows: [],
  outbounds: [],
  presence: "live",
  enforced: true,
}));

const role = fc.constantFrom(...ROLES);
const byte = fc.integer({ min: 0, max: 255 });
const selector = fc.oneof(
  role.map((name) => `role=${name}`),
  fc.tuple(role, role).map(([a, b]) => `role=${a}|${b} env!=lab`),
);
const network = fc.oneof(
  byte.map((n) => `10.${n}.0.0/16`),
  byte.map((n) => `192.0.2.${n}`),
  byte.map((n) => `fd00:${n}::/32`),
  byte.map((n) => `172.16.0.${n}-172.16.1.0`),
);

/** Each item in both forms. The long ones are written here, without the product's help. */
const peer = (isOutbound) =>
  fc.oneof(
    selector.map((text) => ({ short: text, long: `{ workloads: "${text}" }` })),
    network.map((text) => ({ short: text, long: `{ cidr: "${text}" }` })),
    ...(isOutbound
      ? [
          role.map((name) => ({
            short: `domain:${name}.example.com`,
            long: `{ domain: ${name}.example.com }`,
          })),
        ]
      : []),
  );
const range = fc
  .tuple(fc.integer({ min: 1, max: 65_000 }), fc.constantFrom(0, 0, 9))
  .map(([start, more]) => (more ? `${start}-${start + more}` : `${start}`));
const port = fc.oneof(
  range.map((text) => ({ short: text, protocol: "tcp", range: text })),
  fc
    .tuple(fc.constantFrom("tcp", "udp", "sctp"), range, fc.boolean())
    .map(([protocol, text, isFirst]) => ({
      short: isFirst ? `${protocol}/${text}` : `${text}/${protocol}`,
      protocol,
      range: text,
    })),
  fc.constantFrom("icmp", "gre").map((protocol) => ({ short: protocol, protocol })),
);
const ports = fc.array(port, { minLength: 1, maxLength: 5 }).map((all) => ({
  short: `ports: [${all.map(({ short }) => short).join(", ")}]`,
  long: `entries: ${JSON.stringify(
    Array.from(
      Map.groupBy(all, ({ protocol }) => protocol),
      ([protocol, own]) => ({
        protocol,
        ports: own[0].range && own.map((each) => each.range),
      }),
    ),
  )}`,
}));
// A rule without a name gets its id from its content, so the id must not depend on the form.
const rule = (isOutbound) =>
  fc.record({
    peers: fc.array(peer(isOutbound), { minLength: 1, maxLength: 4 }),
    ports,
    isNamed: fc.boolean(),
  });
const trees = fc.record({
  scope: role,
  inbound: rule(false),
  outbound: rule(true),
  service: ports,
});

function filesOf({ scope, inbound, outbound, service }, form) {
  const ruleText = (each) =>
    `[{ ${each.isNamed ? "name: r, " : ""}peers: [${each.peers.map((one) => one[form]).join(", ")}], ${each.ports[form]}, services: [s] }]`;
  const ruleset = `kind: Ruleset\nname: a\nscope: role=${scope}\nrules: ${ruleText(inbound)}\noutbound: ${ruleText(outbound)}\n`;
  return new Map([
    [documentPath("Ruleset", "a"), ruleset],
    [documentPath("Service", "s"), `kind: Service\nname: s\n${service[form]}\n`],
  ]);
}

function configurationOf(files) {
  const tree = readTree(Array.from(files, ([path, text]) => ({ layer: "core", path, text })));
  expect(admitTree(tree)).toEqual([]);
  return tree.configuration;
}

function digestsOf(files) {
  const policies = renderPolicies(configurationOf(files), WORKLOADS);
  expect(policies.size).toBe(WORKLOADS.length);
  return new Map(Array.from(policies, ([id, policy]) => [id, bodyDigest(policy)]));
}

/** Pulls live files into a repo, and returns what that repo would apply. */
function throughPull(files) {
  const core = new Map(Array.from(files, ([path, text]) => [path, Content.ofText(text)]));
  const target = { profile: RINGWALL, gateway: "g", environment: "prod", os: "linux" };
  const pulled = pull({ ...target, live: { core, environment: new Map() } });
  expect(pulled.skipped).toEqual([]);
  const { layers } = render({ ...target, tree: pulled.tree, manifest: pulled.manifest });
  return new Map(Array.from(layers.core, ([path, content]) => [path, content.text()]));
}

it("short and long forms give every workload the same digest, also through pull and as drafts", async () => {
  await fc.assert(
    fc.property(trees, (tree) => {
      const [short, long] = [filesOf(tree, "short"), filesOf(tree, "long")];
      const wanted = digestsOf(long);
      expect(digestsOf(short)).toEqual(wanted);
      expect(throughPull(short)).toEqual(short);
      expect(digestsOf(throughPull(long))).toEqual(wanted);
      const draft = rulesetText(configurationOf(long).rulesets);
      expect(draft).not.toMatch(/entries|workloads|cidr/);
      expect(digestsOf(new Map(long).set(documentPath("Ruleset", "a"), draft))).toEqual(wanted);
    }),
    { numRuns: 200 },
  );
});
