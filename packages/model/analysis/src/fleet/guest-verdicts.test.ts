import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  assembleConfiguration,
  QUARANTINE_LABEL,
  type Quarantine,
  quarantineRulesets,
  readDocuments,
} from "@ringwall/policy";
import {
  AgentState,
  bridgeAttributes,
  createGuestGap,
  encodeReason,
  GuestGapKind,
  type GuestGapSchema,
  isFilterGap,
  Protocol,
  StatusReason,
  WorkloadRecordSchema,
  type WorkloadStatus,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { testFindings } from "../connection-tests/test-findings.ts";
import { connectionVerdict } from "./connection-verdict.ts";
import { FleetModel } from "./fleet-model.ts";
import { guestCaveats } from "./guest-caveats.ts";

/** Port 1 is for hv alone, 2 for vm alone, 3 for anyone but vm, 4 for anyone, and 5 for nobody. */
const RULES = `kind: Ruleset
name: all
scope: "*"
rules:
  - { name: hosts, peers: [{ workloads: is=hv }], entries: [tcp/1, tcp/6] }
  - { name: vm, peers: [{ workloads: is=vm }], entries: [tcp/2] }
  - { name: lan, peers: [{ cidr: 10.0.0.0/8 }, { cidr: "fd00::/8" }], entries: [tcp/3-4, tcp/7] }
---
kind: Ruleset
name: guard
tier: admin
priority: 5
scope: "*"
rules: [{ name: no-vm, action: deny, peers: [{ workloads: is=vm }], entries: [tcp/3] }]
---
kind: Ruleset
name: egress
tier: admin
priority: 6
scope: is=vm|db
outbound: [{ action: deny, peers: [{ cidr: 0.0.0.0/0 }, { cidr: "::/0" }], entries: [tcp/6-7, udp/67] }]
`;
const BRIDGE = { attributes: bridgeAttributes({ addresses: ["10.1.0.1"] }) };
const WORKLOADS = [
  { id: "db", addresses: ["10.0.0.2", "fd00::2"] },
  { id: "hv", addresses: ["10.0.0.1", "fd00::1", "10.1.0.1"], ...BRIDGE },
  { id: "vm", host: "hv", addresses: ["10.1.0.2", "fd01::2"] },
  { id: "twin", host: "hv", addresses: ["10.1.0.3", "fd01::3"] },
];
const FACTS = { always_accept: "", always_send: "", quarantine: "isolates" };

interface Scene {
  /** The gap of vm. */
  readonly gap?: MessageInitShape<typeof GuestGapSchema>;
  readonly addresses?: Readonly<Record<string, string[]>>;
  /** The quarantine and the status of hv. */
  readonly quarantine?: Partial<Quarantine>;
  readonly status?: Partial<WorkloadStatus>;
}

function setUp({ gap, addresses, quarantine, status }: Scene) {
  const guestGaps = gap === undefined ? [] : [createGuestGap(gap)];
  const reason = guestGaps.some(isFilterGap) && encodeReason(StatusReason.NOT_ENFORCED, "why");
  const model = new FleetModel(
    WORKLOADS.map((each) =>
      create(WorkloadRecordSchema, {
        ...each,
        addresses: addresses?.[each.id] ?? each.addresses,
        labels: { is: each.id },
        enforced: true,
      }),
    ),
    WORKLOADS.map(({ id, host }) => ({
      ...create(WorkloadStatusSchema, { workload: id, session: 1n, ackedVersion: 1n }),
      state: AgentState.SYNCED,
      facts: host ? {} : FACTS,
      ...(id === "vm" && { guestGaps, ...reason }),
      ...(id === "hv" && status),
    })),
  );
  const treeOf = (text: string) => {
    const { documents, findings } = readDocuments(text, "policy.yaml");
    expect(findings).toEqual([]);
    const tree = assembleConfiguration(documents);
    if (quarantine === undefined) return tree;
    const none = { addresses: [], allowedPrefixes: [], allowedWorkloads: [] };
    const own = quarantineRulesets({ workload: "hv", ...none, ...quarantine });
    const rulesets = [...tree.configuration.rulesets, ...own];
    const inventory = [{ name: "hv", workload: "hv", labels: { [QUARANTINE_LABEL]: "hv" } }];
    return { ...tree, configuration: { ...tree.configuration, rulesets, inventory } };
  };
  const { configuration } = treeOf(RULES);
  const verdict = (from: string, to: string, port: number, protocol = Protocol.TCP) =>
    connectionVerdict(configuration, model, { from, to, port, protocol });
  return {
    verdict,
    /** The verdict's `by`, with `?` if it may pass, and the kinds of its gaps. */
    outcome: (...query: Parameters<typeof verdict>) => {
      const { by, mayPass, gaps } = verdict(...query);
      return [mayPass ? `${by}?` : by, ...gaps.map(({ kind }) => kind)].join(" ");
    },
    failures: (from: string, to: string, assertion: string, fleet = model) => {
      const test = `{ from: "is=${from}", to: "is=${to}", ${assertion} }`;
      const tree = treeOf(`${RULES}---\nkind: ConnectionTests\nname: t\ntests: [${test}]`);
      return testFindings(tree, model.workloads, undefined, fleet).map(({ message }) => message);
    },
    caveats: (to: string) => guestCaveats(configuration, model, ["vm"], [to]),
  };
}

const addresses = ["10.1.0.2"];
const SCENES = {
  plain: {},
  masqueraded: { gap: { kind: GuestGapKind.MASQUERADED, addresses } },
  exempt: { gap: { kind: GuestGapKind.MASQUERADED, addresses, exempt: ["10.0.0.0/24"] } },
  macvlan: { gap: { kind: GuestGapKind.BYPASS, addresses } },
  bridged: { gap: { kind: GuestGapKind.BRIDGE_BYPASS, addresses } },
  aliases: { gap: { kind: GuestGapKind.OTHER_ADDRESSES } },
  future: { gap: { kind: 99 as GuestGapKind, addresses } },
  moved: { gap: { kind: GuestGapKind.LISTED_ELSEWHERE, addresses }, addresses: { vm: [] } },
  movedToDb: {
    gap: { kind: GuestGapKind.LISTED_ELSEWHERE, addresses, host: "db" },
    addresses: { vm: [] },
  },
  unlisted: { gap: { kind: GuestGapKind.UNLISTED }, addresses: { vm: [] } },
  quarantined: { quarantine: {} },
  forensics: { quarantine: { allowedPrefixes: ["10.0.0.2/32"] } },
  oldAgent: { quarantine: {}, status: { facts: { always_accept: "" } } },
  offline: { quarantine: {}, status: { state: AgentState.OFFLINE } },
  escaping: { quarantine: {}, gap: { kind: GuestGapKind.BYPASS } },
} satisfies Record<string, Scene>;

describe("a guest's connection", () => {
  it.each<[keyof typeof SCENES, string, string, number, string]>([
    ["plain", "vm", "db", 3, "none"],
    ["plain", "db", "fe80::1", 4, "rule link-local"],
    ["masqueraded", "vm", "db", 1, "masquerade masquerade"],
    ["masqueraded", "10.1.0.2", "10.0.0.2", 2, "none? masquerade"],
    ["masqueraded", "10.1.0.2", "10.0.0.2", 3, "masquerade masquerade"],
    ["masqueraded", "vm", "db", 4, "rule"],
    ["masqueraded", "vm", "db", 5, "none"],
    ["masqueraded", "vm", "db", 6, "none"],
    ["masqueraded", "vm", "fd00::2", 3, "none"],
    ["masqueraded", "vm", "twin", 3, "none"],
    ["masqueraded", "vm", "hv", 3, "none"],
    ["exempt", "vm", "db", 3, "none"],
    ["macvlan", "db", "vm", 5, "no-agent not-filtered"],
    ["macvlan", "db", "vm", 4, "rule"],
    ["macvlan", "db", "fd01::2", 5, "none"],
    ["macvlan", "vm", "192.0.2.1", 6, "no-agent not-filtered"],
    ["macvlan", "vm", "db", 6, "none"],
    ["bridged", "twin", "vm", 5, "no-agent not-filtered"],
    ["bridged", "vm", "hv", 7, "none"],
    ["macvlan", "vm", "hv", 7, "no-agent not-filtered"],
    ["aliases", "db", "vm", 5, "none? not-filtered"],
    ["aliases", "db", "10.1.0.2", 5, "none"],
    ["future", "db", "fd01::2", 5, "no-agent not-filtered"],
    ["moved", "db", "vm", 5, "no-agent not-filtered"],
    ["moved", "10.0.0.1", "10.1.0.2", 5, "no-agent not-filtered"],
    ["moved", "10.1.0.2", "db", 3, "rule not-filtered"],
    ["moved", "vm", "db", 2, "none"],
    ["moved", "db", "10.1.0.2", 7, "none"],
    ["movedToDb", "db", "10.1.0.2", 7, "own-host not-filtered"],
    ["unlisted", "vm", "db", 3, "none? address-lost not-filtered"],
    ["unlisted", "vm", "db", 1, "none? masquerade not-filtered"],
    ["unlisted", "vm", "twin", 1, "none"],
    ["unlisted", "vm", "db", 2, "none"],
    ["quarantined", "vm", "db", 4, "none"],
    ["quarantined", "db", "vm", 4, "none"],
    ["quarantined", "vm", "twin", 4, "none"],
    ["quarantined", "vm", "192.0.2.1", 4, "none"],
    ["quarantined", "vm", "10.1.0.1", 4, "none"],
    ["quarantined", "hv", "vm", 5, "own-host"],
    ["forensics", "10.0.0.2", "vm", 4, "rule"],
    ["forensics", "10.0.0.2", "vm", 5, "none"],
    ["forensics", "fd00::2", "vm", 4, "none"],
    ["forensics", "vm", "db", 4, "none"],
    ["oldAgent", "vm", "db", 4, "rule"],
    ["offline", "vm", "db", 4, "none? quarantine-unconfirmed"],
    ["offline", "vm", "db", 5, "none"],
    ["escaping", "vm", "db", 4, "none? not-filtered"],
    ["escaping", "vm", "twin", 4, "none"],
  ])("%s: %s to %s on port %i is %s", (scene, from, to, port, expected) => {
    expect(setUp(SCENES[scene]).outcome(from, to, port)).toBe(expected);
  });

  it("names the host's rule that lets it in, and the deny that it passes", () => {
    const [gap] = setUp(SCENES.masqueraded).verdict("vm", "db", 3).gaps;
    expect(gap?.message).toMatch(/all\/lan lets it in.*guard\/no-vm does not deny/);
  });

  it("may pass from its registered host while another host lists it too", () => {
    const gap = { kind: GuestGapKind.LISTED_ELSEWHERE, host: "db" };
    expect(setUp({ gap, quarantine: {} }).outcome("hv", "vm", 5)).toBe("none? not-filtered");
  });

  it("has a gap for DHCP only if no other end denies it", () => {
    const { outcome } = setUp({});
    expect(outcome("vm", "192.0.2.1", 67, Protocol.UDP)).toBe("none dhcp");
    expect(outcome("vm", "db", 67, Protocol.UDP)).toBe("none");
  });

  it("goes to its own host at a bridge address that other hosts have too", () => {
    const { verdict } = setUp({ addresses: { db: ["10.1.0.1"] } });
    expect(verdict("vm", "10.1.0.1", 4).destination).toBe("hv");
  });
});

it("a standby's denied address comes with the command that frees it", () => {
  const { verdict } = setUp({ quarantine: { addresses: ["10.0.0.2/32"] }, status: { facts: {} } });
  expect(verdict("vm", "10.0.0.2", 4).notes.join()).toContain("quarantine hv --free 10.0.0.2");
  expect(verdict("vm", "fd00::2", 4).notes.join()).not.toContain("--free");
});

describe("connection tests", () => {
  const ids = WORKLOADS.map(({ id }) => id);
  const pairs = ids.flatMap((from) => ids.flatMap((to) => (from === to ? [] : { from, to })));

  it.each(["masqueraded", "exempt", "macvlan", "bridged", "aliases"] as const)(
    "%s: a denial fails exactly if explain says that the connection can pass",
    (scene) => {
      const { verdict, failures } = setUp(SCENES[scene]);
      for (const { from, to } of pairs) {
        for (const port of [1, 2, 3, 5, 6, 7]) {
          const { allowed, mayPass = false } = verdict(from, to, port);
          const fails = failures(from, to, `denied: [${port}/tcp]`).length > 0;
          expect(fails, `${from} ${to} ${port}`).toBe(allowed || mayPass);
        }
      }
    },
  );

  it.each<[keyof typeof SCENES, string, string, string, RegExp]>([
    ["masqueraded", "vm", "db", "denied: [3/tcp]", /from vm to db: hv masq.*all\/lan lets in/],
    ["masqueraded", "vm", "db", "allowed: [2/tcp]", /not pass from vm to db: hv masq/],
    ["masqueraded", "vm", "twin|hv", "allowed: [2/tcp]", /^$/],
    ["exempt", "vm", "db", "allowed: [2/tcp]", /^$/],
    [
      "moved",
      "db",
      "vm",
      "denied: [5/tcp]",
      /may pass from db.* to vm: vm may not be filtered: why/,
    ],
    ["unlisted", "db", "vm", "denied: [5/tcp]", /may pass/],
    ["quarantined", "vm", "db", "allowed: [4/tcp]", /hv is quarantined/],
    ["quarantined", "db", "vm", "allowed: [4/tcp]", /hv is quarantined/],
    ["oldAgent", "db", "vm", "allowed: [4/tcp]", /^$/],
  ])("%s: from %s to %s, %s, which the rules alone pass", (scene, from, to, assertion, message) => {
    const { failures } = setUp(SCENES[scene]);
    expect(failures(from, to, assertion).join()).toMatch(message);
    expect(failures(from, to, assertion, new FleetModel([]))).toEqual([]);
  });
});

it("an overview names a masqueraded guest only if it shows another host", () => {
  expect(setUp(SCENES.masqueraded).caveats("db")?.masqueraded).toEqual(["vm"]);
  expect(setUp(SCENES.masqueraded).caveats("twin")).toBeUndefined();
  expect(setUp(SCENES.quarantined).caveats("twin")?.cutOff).toEqual(["twin", "vm"]);
});
