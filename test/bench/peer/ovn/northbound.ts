/** Translates the fleet for OVN. A ruleset's scope is a port group, and a peer is an address set. */
import type { Document, Reported } from "../../../support/plane/operator.ts";
import {
  type Edit,
  type Extension,
  type Relabel,
  type Ring,
  rulesetAfter,
} from "../../../support/ring.ts";
import { identifier, insert, type Operation, references } from "./database.ts";

/** The ring's selectors have one key and one value. */
type Selector = Readonly<Record<string, readonly string[]>>;

interface Rule {
  readonly name: string;
  readonly action?: "deny";
  readonly peers: readonly { readonly workloads?: Selector; readonly cidr?: string }[];
  readonly entries: readonly { readonly ports: readonly string[] }[];
}

interface Ruleset {
  readonly kind: string;
  readonly scope: Selector;
  readonly rules?: readonly Rule[];
  readonly outbound?: readonly Rule[];
}

interface Acl {
  readonly name: string;
  readonly direction: string;
  readonly priority: number;
  readonly match: string;
  readonly action: string;
}

const EVERYBODY = groupOf({ fleet: ["all"] });

/** OVN's direction, and its fields for the workload and the peer. */
const INBOUND = { direction: "to-lport", workload: "outport", peer: "ip4.src" };
const OUTBOUND = { direction: "from-lport", workload: "inport", peer: "ip4.dst" };
type Direction = typeof INBOUND;

/** The highest priority wins. A deny rule is in the admin tier, which comes before allow rules. */
const VERDICTS = {
  deny: { priority: 1002, action: "drop" },
  allow: { priority: 1001, action: "allow-related" },
  default: { priority: 1000, action: "drop" },
};

/** Creates a switch for each host, a port for each workload, and the ring's rules. */
export function createFleet(ring: Ring): readonly Operation[] {
  const workloads = ring.workloads();
  const rulesets = parseRulesets(ring.tree());
  return [
    insert("NB_Global", {}),
    ...workloads.map(createPort),
    ...ring.hosts().map(({ id }) => {
      const guests = workloads.filter(({ host }) => host === id);
      return insert("Logical_Switch", { name: id, ports: portsOf(guests) });
    }),
    ...[...setsOf(rulesets)].map((name) => createSet(name, workloads)),
    ...rulesets.flatMap((ruleset) => createGroup(ruleset, workloads)),
  ];
}

/** Makes one of the ring's edits. `ports` has the UUID of each workload's port. */
export function editFleet(
  ring: Ring,
  edit: Edit,
  ports: ReadonlyMap<unknown, unknown>,
): readonly Operation[] {
  switch (edit.kind) {
    case "relabel":
      return relabel(edit, ports);
    case "port":
      if (edit.scope === "none") return [];
      return parseRulesets([rulesetAfter(edit)])
        .flatMap(aclsOf)
        .map(updateMatch);
    case "extend":
      return extend(ring, edit);
  }
}

function relabel(edit: Relabel, ports: ReadonlyMap<unknown, unknown>): readonly Operation[] {
  const { id, addresses } = edit.after;
  const mutate = (verb: "insert" | "delete", having: Reported, lacking: Reported) =>
    [...groupsOf(having)]
      .filter((name) => !groupsOf(lacking).has(name))
      .flatMap((name) =>
        [
          { table: "Address_Set", mutations: [["addresses", verb, ["set", addresses]]] },
          { table: "Port_Group", mutations: [["ports", verb, ports.get(id)]] },
        ].map((mutation) => ({ op: "mutate", where: [["name", "==", name]], ...mutation })),
      );
  return [
    ...mutate("delete", edit.before, edit.after),
    ...mutate("insert", edit.after, edit.before),
  ];
}

function updateMatch({ name, match }: Acl): Operation {
  return { op: "update", table: "ACL", where: [["name", "==", name]], row: { match } };
}

/** Adds the rules to the port group of all workloads, and creates the address sets that are new. */
function extend(ring: Ring, edit: Extension): readonly Operation[] {
  const rulesets = parseRulesets(edit.rulesets);
  const sets = setsOf(rulesets).difference(setsOf(parseRulesets(ring.tree())));
  const acls = [...rulesets.flatMap(aclsOf), denyByDefault("deny_outbound", OUTBOUND)];
  const mutations = [["acls", "insert", referToAcls(acls)]];
  return [
    ...[...sets].map((name) => createSet(name, ring.workloads())),
    ...acls.map(createAcl),
    { op: "mutate", table: "Port_Group", where: [["name", "==", EVERYBODY]], mutations },
  ];
}

function parseRulesets(documents: readonly Document[]): readonly Ruleset[] {
  return documents
    .map(({ text }): Ruleset => JSON.parse(text))
    .filter(({ kind }) => kind === "Ruleset");
}

/** Returns the names of the address sets that the rulesets refer to. */
function setsOf(rulesets: readonly Ruleset[]): ReadonlySet<string> {
  const peers = rulesets
    .flatMap(({ rules = [], outbound = [] }) => [...rules, ...outbound])
    .flatMap((rule) => rule.peers);
  return new Set(peers.flatMap((peer) => (peer.workloads ? groupOf(peer.workloads) : [])));
}

function createSet(name: string, workloads: readonly Reported[]): Operation {
  const addresses = membersOf(name, workloads).flatMap((member) => member.addresses);
  return insert("Address_Set", { name, addresses: ["set", addresses] });
}

function createPort({ id, addresses: [address = ""] }: Reported): Operation {
  const bytes = address.split(".").map((byte) => Number(byte).toString(16).padStart(2, "0"));
  const row = { name: id, addresses: `0a:00:${bytes.join(":")} ${address}` };
  return insert("Logical_Switch_Port", row, id);
}

function createGroup(ruleset: Ruleset, workloads: readonly Reported[]): Operation[] {
  const name = groupOf(ruleset.scope);
  const acls = aclsOf(ruleset);
  if (name === EVERYBODY) acls.push(denyByDefault("deny", INBOUND));
  const ports = portsOf(membersOf(name, workloads));
  return [...acls.map(createAcl), insert("Port_Group", { name, ports, acls: referToAcls(acls) })];
}

function aclsOf({ scope, rules = [], outbound = [] }: Ruleset): Acl[] {
  const group = groupOf(scope);
  return [
    ...rules.map((rule) => aclOf(group, rule, INBOUND)),
    ...outbound.map((rule) => aclOf(group, rule, OUTBOUND)),
  ];
}

function aclOf(group: string, rule: Rule, { direction, workload, peer }: Direction): Acl {
  const anyOf = (values: readonly string[]) => (values.length === 1 ? values[0] : `{${values}}`);
  const peers = anyOf(
    rule.peers.map(({ cidr, workloads = {} }) => cidr ?? `$${groupOf(workloads)}`),
  );
  const ports = anyOf(rule.entries.flatMap((entry) => entry.ports));
  const match = `${workload} == @${group} && ip4 && ${peer} == ${peers} && tcp && tcp.dst == ${ports}`;
  return { name: `${group}_${rule.name}`, direction, match, ...VERDICTS[rule.action ?? "allow"] };
}

function denyByDefault(name: string, { direction, workload }: Direction): Acl {
  return { name, direction, match: `${workload} == @${EVERYBODY} && ip`, ...VERDICTS.default };
}

function createAcl(acl: Acl): Operation {
  return insert("ACL", { ...acl }, acl.name);
}

function referToAcls(acls: readonly Acl[]): unknown {
  return references(acls.map(({ name }) => name));
}

function membersOf(group: string, workloads: readonly Reported[]): readonly Reported[] {
  return workloads.filter((each) => groupsOf(each).has(group));
}

function portsOf(workloads: readonly Reported[]): unknown {
  return references(workloads.map(({ id }) => id));
}

function groupOf(selector: Selector): string {
  return identifier(Object.entries(selector).join());
}

function groupsOf({ labels }: Reported): ReadonlySet<string> {
  return new Set(Object.entries(labels).map(([key, value]) => groupOf({ [key]: [value] })));
}
