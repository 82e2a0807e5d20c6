import { readTree, type WorkloadSpec } from "@ringwall/policy";
import { renderByDefinition } from "../oracle/render.ts";
import type { Document, Reported } from "../plane/operator.ts";

const CLIENTS = 8;
const SHARDS = 4;
/** Size limit of the changing address group. The oldest network is dropped first. */
const PARTNERS = 40;

/**
 * A change to the fleet: the request to send, and the state that results once it is acknowledged.
 */
export type Change =
  | { readonly kind: "commit"; readonly document: Document; readonly partners: readonly string[] }
  | { readonly kind: "report"; readonly workload: Reported };

/**
 * Model of the test fleet. All agents are enforced and allow an address group (changed by commits)
 * and a few clients (changed by registrations). Tracks acknowledged changes, and so knows each
 * agent's expected final policy.
 */
export class Estate {
  readonly agents: readonly string[];
  /** Every peer in any change so far, acknowledged or not. No host may allow any other peer. */
  readonly ever = new Set<string>();
  readonly #clients = new Map<string, Reported>();
  #partners: readonly string[] = ["10.200.255.0/24"];
  #changes = 0;

  constructor(agents: number) {
    this.agents = Array.from({ length: agents }, (_, index) => `g-${index}`);
    for (let index = 0; index < CLIENTS; index += 1) {
      const client = clientOf(index, `10.202.0.${index + 1}`);
      this.#clients.set(client.id, client);
      this.#declare(...client.addresses);
    }
    this.#declare(...this.#partners, ...shardPeers());
  }

  /** Returns the tree's files, with all acknowledged changes. */
  documents(): readonly Document[] {
    return [...FIXED, partnersDocument(this.#partners)];
  }

  /** Returns all workloads, with all acknowledged changes. */
  reported(): readonly Reported[] {
    return [...this.agents.map((id) => agentOf(id)), ...this.#clients.values()];
  }

  /** Returns the next change. Commits and registrations alternate. */
  next(): Change {
    const index = this.#changes++;
    const [high, low] = [(index >> 8) & 255, index & 255];
    if (index % 2 === 0) {
      const partners = [...this.#partners, `10.200.${high}.${low}/32`].slice(-PARTNERS);
      this.#declare(...partners);
      return { kind: "commit", document: partnersDocument(partners), partners };
    }
    const workload = clientOf((index >> 1) % CLIENTS, `10.201.${high}.${low}`);
    this.#declare(...workload.addresses);
    return { kind: "report", workload };
  }

  /** Applies a change that the control plane has acknowledged. */
  acknowledged(change: Change): void {
    if (change.kind === "commit") this.#partners = change.partners;
    else this.#clients.set(change.workload.id, change.workload);
  }

  /** Number of changes generated so far. Used to make commit messages unique. */
  get changes(): number {
    return this.#changes;
  }

  /** Returns each agent's expected body digest, computed by the reference renderer. */
  expected(): ReadonlyMap<string, string> {
    const files = this.documents().map((document) => ({ layer: "core" as const, ...document }));
    const { configuration, findings } = readTree(files);
    if (findings.length > 0) throw new Error(`estate: ${findings[0]?.message}`);
    // Agents of a shard differ only in name, so render one per shard.
    const shown = this.agents.slice(0, SHARDS).map((id) => agentOf(id));
    const workloads = [...shown, ...this.#clients.values()].map(spec);
    const { heads } = renderByDefinition(configuration, workloads);
    return new Map(
      this.agents.map((agent, index) => {
        const head = heads.get(`g-${index % SHARDS}`);
        if (head?.kind !== "body" || head.mode !== "enforced")
          throw new Error(`estate: ${agent} is not enforced`);
        return [agent, head.digest];
      }),
    );
  }

  #declare(...peers: readonly string[]): void {
    for (const peer of peers) this.ever.add(peer.includes("/") ? peer : `${peer}/32`);
  }
}

const FIXED: readonly Document[] = [
  document("ruleset", "guarded", {
    kind: "Ruleset",
    scope: { app: ["guarded"] },
    rules: [
      {
        name: "in",
        peers: [{ workloads: { role: ["client"] } }, { addressGroup: "partners" }],
        entries: [{ protocol: "tcp", ports: ["443"] }],
      },
    ],
  }),
  ...Array.from({ length: SHARDS }, (_, shard) =>
    document("ruleset", `shard-${shard}`, {
      kind: "Ruleset",
      scope: { shard: [`s${shard}`] },
      rules: [{ name: "ops", peers: [{ cidr: shardPeer(shard) }], entries: [{ protocol: "udp" }] }],
    }),
  ),
  document("inventory", "enforced", {
    kind: "Inventory",
    selector: { app: ["guarded"] },
    mode: "enforced",
  }),
];

function partnersDocument(cidrs: readonly string[]): Document {
  return document("address-group", "partners", { kind: "AddressGroup", cidrs });
}

/** Builds a policy document. It is written as JSON, which is valid YAML. */
export function document(type: string, name: string, body: object): Document {
  const text = JSON.stringify({ name, ...body });
  return { path: `policy/${type}/${name}/${type}.yaml`, text };
}

function agentOf(id: string): Reported {
  const index = Number(id.slice("g-".length));
  const labels = { app: "guarded", shard: `s${index % SHARDS}` };
  return { id, labels, addresses: [`10.210.${index >> 8}.${index & 255}`] };
}

function clientOf(index: number, address: string): Reported {
  return { id: `c-${index}`, labels: { role: "client" }, addresses: [address] };
}

function shardPeer(shard: number): string {
  return `10.203.${shard}.0/24`;
}

function shardPeers(): readonly string[] {
  return Array.from({ length: SHARDS }, (_, shard) => shardPeer(shard));
}

function spec({ id, labels, addresses }: Reported): WorkloadSpec {
  return { id, labels, addresses, rows: [], outbounds: [], presence: "live", enforced: false };
}
