/** Translates the fleet for OVN. A ruleset's scope is a port group, and a peer is an address set. */
import type { Reported } from "../../../support/plane/operator.ts";
import { type Edit, type Ring, SHARED_NETWORK } from "../../../support/ring.ts";
import { identifier, insert, type Operation, references } from "./database.ts";

/** The ring's selectors have one key and one value. */
type Selector = Readonly<Record<string, readonly string[]>>;

interface Rule {
  readonly name: string;
  readonly peers: readonly { readonly workloads?: Selector; readonly cidr?: string }[];
  readonly entries: readonly { readonly ports: readonly string[] }[];
}

interface Ruleset {
  readonly kind: string;
  readonly scope: Selector;
  readonly rules: readonly Rule[];
}

const EVERYBODY = groupOf({ fleet: ["all"] });

/** Creates a switch for each host, a port for each workload, and the ring's rules. */
export function createFleet(ring: Ring): readonly Operation[] {
  const workloads = ring.workloads();
  const membersOf = (group: string) => workloads.filter((each) => groupsOf(each).has(group));
  const documents = ring.tree().map(({ text }): Ruleset => JSON.parse(text));
  const rulesets = documents.filter(({ kind }) => kind === "Ruleset");
  const peers = rulesets.flatMap(({ rules }) => rules.flatMap((rule) => rule.peers));
  const sets = new Set(peers.flatMap((peer) => (peer.workloads ? groupOf(peer.workloads) : [])));
  return [
    insert("NB_Global", {}),
    ...workloads.map(createPort),
    ...ring.hosts().map(({ id }) => {
      const guests = workloads.filter(({ host }) => host === id);
      return insert("Logical_Switch", { name: id, ports: portsOf(guests) });
    }),
    ...[...sets].map((name) => {
      const addresses = membersOf(name).flatMap((member) => member.addresses);
      return insert("Address_Set", { name, addresses: ["set", addresses] });
    }),
    ...rulesets.flatMap((ruleset) => createGroup(ruleset, membersOf(groupOf(ruleset.scope)))),
  ];
}

/** Makes an edit. `ports` has the UUID of each workload's port. */
export function editFleet(edit: Edit, ports: ReadonlyMap<unknown, unknown>): readonly Operation[] {
  if (edit.kind === "port") {
    if (edit.scope === "none") return [];
    const row = { match: matchOf(EVERYBODY, [SHARED_NETWORK], [String(edit.port)]) };
    return [{ op: "update", table: "ACL", where: [["name", "==", `${EVERYBODY}_in`]], row }];
  }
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

function createPort({ id, addresses: [address = ""] }: Reported): Operation {
  const bytes = address.split(".").map((byte) => Number(byte).toString(16).padStart(2, "0"));
  const row = { name: id, addresses: `0a:00:${bytes.join(":")} ${address}` };
  return insert("Logical_Switch_Port", row, id);
}

function createGroup({ scope, rules }: Ruleset, members: readonly Reported[]): Operation[] {
  const group = groupOf(scope);
  const acls = rules.map(({ name, peers, entries }) => {
    const sources = peers.map(({ cidr, workloads = {} }) => cidr ?? `$${groupOf(workloads)}`);
    const ports = entries.flatMap((entry) => entry.ports);
    const match = matchOf(group, sources, ports);
    return { name: `${group}_${name}`, priority: 1001, match, action: "allow-related" };
  });
  if (group === EVERYBODY) {
    acls.push({
      name: "deny",
      priority: 1000,
      match: `outport == @${group} && ip`,
      action: "drop",
    });
  }
  const names = acls.map(({ name }) => name);
  return [
    ...acls.map((acl) => insert("ACL", { direction: "to-lport", ...acl }, acl.name)),
    insert("Port_Group", { name: group, ports: portsOf(members), acls: references(names) }),
  ];
}

function matchOf(group: string, sources: readonly string[], ports: readonly string[]): string {
  const anyOf = (values: readonly string[]) => (values.length === 1 ? values[0] : `{${values}}`);
  return `outport == @${group} && ip4 && ip4.src == ${anyOf(sources)} && tcp && tcp.dst == ${anyOf(ports)}`;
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
