// Draws the random parts of verdicts.test.ts: host settings and policies.
import type { SeededRandom } from "@ringwall/testkit";
import { HOSTS, isIpv6, OUTSIDER } from "../../../support/agreement/probes.ts";
import type { Exemptions } from "../../../support/oracle/exemptions.ts";

/** A protocol and port that every host serves. ICMP has port 0. */
export interface Target {
  readonly protocol: "tcp" | "udp" | "icmp";
  readonly port: number;
}

/** A NAT rule of the host's own, from a dialled port to another port of the same protocol. */
export interface Translation {
  /** `redirect` stays on the host; `publish` leads to a container. */
  readonly kind: "redirect" | "publish";
  readonly dialled: Target;
  readonly delivered: Target;
}

/** What an administrator has set up on a host, outside the policy. */
export interface HostSettings {
  /** The entries of the agent's options, as it reports them. */
  readonly alwaysAccept: readonly string[];
  readonly alwaysSend: readonly string[];
  readonly fallback: readonly string[];
  /** The content of resolv.conf. */
  readonly resolvers: readonly string[];
  readonly translations: readonly Translation[];
  readonly extraAddresses: readonly { readonly address: string; readonly device: string }[];
}

/** A document of a declared repo. */
export interface Document {
  readonly kind: "Inventory" | "Ruleset" | "Service" | "AddressGroup" | "ConnectionTests";
  readonly name: string;
  readonly [field: string]: unknown;
}

export { HOSTS, OUTSIDER };

/** Serves the ports that hosts publish. */
export const CONTAINER = "container";
/** Every network namespace, in the order of their addresses. */
export const MACHINES: readonly string[] = [...HOSTS, OUTSIDER, CONTAINER];

/** The TCP and UDP targets. 80 is served in both, to catch a verdict that ignores the protocol. */
export const PORTS = [
  ...[22, 80, 443, 8080].map((port) => ({ protocol: "tcp", port }) as const),
  ...[53, 80].map((port) => ({ protocol: "udp", port }) as const),
];
export const TARGETS: readonly Target[] = [...PORTS, { protocol: "icmp", port: 0 }];

const LOCAL_RESOLVER = "127.0.0.1";
const ROLES = ["web", "api", "db"] as const;
const ZONES = ["east", "west"] as const;

/** The IPv4 and the IPv6 address that a machine always has. */
export function baseAddresses(machine: string): readonly [v4: string, v6: string] {
  const number = MACHINES.indexOf(machine) + 1;
  return [`10.1.0.${number}`, `fd00:1::${number}`];
}

/** Formats a target as the CLI reads it. */
export function targetText({ protocol, port }: Target): string {
  return protocol === "icmp" ? protocol : `${port}/${protocol}`;
}

/** Draws the settings of one host. */
export function drawSettings(chance: SeededRandom, host: string): HostSettings {
  const number = MACHINES.indexOf(host) + 1;
  const translations = chance.some(PORTS, 3).flatMap((dialled): Translation[] => {
    const others = PORTS.filter((each) => each.protocol === dialled.protocol && each !== dialled);
    const [delivered] = chance.shuffled(others);
    const kind = chance.pick(["redirect", "publish"] as const);
    return delivered === undefined ? [] : [{ kind, dialled, delivered }];
  });
  const extras = [
    { address: `10.1.1.${number}`, device: "eth0" },
    { address: `10.1.2.${number}`, device: "lo" },
  ];
  const withPrefix = ({ protocol, port }: Target) =>
    `${protocol}/${port}${chance.happens(0.6) ? `@${chance.pick(PREFIXES)}` : ""}`;
  const machines = [...HOSTS, OUTSIDER].filter((each) => each !== host);
  return {
    alwaysAccept: chance.some(PORTS, 2).map(withPrefix),
    alwaysSend: chance.some(PORTS, 1).map(withPrefix),
    fallback: ["tcp/22", ...chance.some(["tcp/443", "udp/80"], 2)].sort(),
    resolvers: [
      ...chance.shuffled(machines.flatMap(baseAddresses)).slice(0, 1),
      ...(chance.happens(0.4) ? [LOCAL_RESOLVER] : []),
    ],
    translations,
    extraAddresses: chance.some(extras, 2),
  };
}

/** Returns what the manual says that a host with these settings passes without a rule. */
export function exemptionsOf(settings: HostSettings): Required<Exemptions> {
  const { alwaysAccept, alwaysSend, fallback, resolvers } = settings;
  const dns = ["udp/53", "tcp/53"];
  const lookups = resolvers
    .filter((address) => address !== LOCAL_RESOLVER)
    .flatMap((address) => dns.map((each) => `${each}@${address}/${isIpv6(address) ? 128 : 32}`));
  return {
    alwaysAccept,
    alwaysSend: [...lookups, ...alwaysSend],
    fallback,
    fallbackSend: resolvers.includes(LOCAL_RESOLVER) ? dns : [],
  };
}

/** Draws labels, modes and rules. Every policy has the same documents, so none is ever deleted. */
export function drawPolicy(chance: SeededRandom): Document[] {
  const units = HOSTS.map(
    (host, at): Document => ({
      kind: "Inventory",
      name: host,
      workload: host,
      labels: { role: chance.pick(ROLES), zone: chance.pick(ZONES) },
      // The first host is always enforced, so that every policy is put to the test.
      mode:
        at === 0 || chance.happens(0.7) ? "enforced" : chance.pick(["simulation", "visibility"]),
    }),
  );
  const scopes = [...ROLES.map((role) => `role=${role}`), `zone=${chance.pick(ZONES)}`];
  const rulesets = scopes.map(
    (scope, at): Document => ({
      kind: "Ruleset",
      name: `ruleset-${at}`,
      scope,
      rules: [
        // Enforcing a host that no rule lets anybody into would need --expect-closed.
        { name: "unused", peers: [{ cidr: "192.0.2.0/24" }], entries: [{ protocol: "icmp" }] },
        ...Array.from({ length: chance.between(0, 2) }, (_, rule) => ({
          name: `rule-${rule}`,
          peers: [drawPeer(chance)],
          entries: chance.shuffled(ENTRIES).slice(0, chance.between(1, 2)),
        })),
      ],
    }),
  );
  const cidrs = chance.shuffled(PREFIXES).slice(0, 2);
  return [...units, ...rulesets, { kind: "AddressGroup", name: "group", cidrs }];
}

/** Prefixes that cover the outsider, some addresses of workloads, or both. */
const PREFIXES = [
  "10.1.0.4/32",
  "fd00:1::4/128",
  "10.1.0.0/30",
  "10.1.2.0/24",
  "10.1.0.0/16",
  "fd00:1::/64",
] as const;

const ENTRIES = [
  ...PORTS.map(({ protocol, port }) => ({ protocol, ports: [`${port}`] })),
  { protocol: "tcp", ports: ["23-443"] },
  { protocol: "tcp", ports: ["22", "444-8080"] },
  { protocol: "udp", ports: ["1-79"] },
  { protocol: "icmp" },
];

function drawPeer(chance: SeededRandom): object {
  return chance.pick<object>([
    { workloads: `role=${chance.pick(ROLES)}` },
    { workloads: `role=${chance.shuffled(ROLES).slice(0, 2).join("|")}` },
    { workloads: `zone=${chance.pick(ZONES)}` },
    { cidr: chance.pick(PREFIXES) },
    { addressGroup: "group" },
  ]);
}
