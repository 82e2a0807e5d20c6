import { create } from "@bufbuild/protobuf";
import { addressBytes, DAY_S } from "@ringwall/analysis";
import { FlowAnswer, type FlowRecord, FlowRecordSchema, FlowVerdict } from "@ringwall/wire";
import type { Reported } from "../../support/plane/operator.ts";

const APPS_PER_TEAM = 4;
const SITES = 7;
/** The roles of an application's members, in turn. */
const ROLES = ["web", "api", "db", "api", "worker", "web", "cache", "worker"] as const;
const PORTS = { web: 443, api: 8080, db: 5432, worker: 7000, cache: 6379 } as const;
/** The role that each role admits from its own application. */
const CALLERS = { web: "api", api: "web", db: "api", worker: "api", cache: "api" } as const;
/** The numbers of guests on consecutive hosts: hypervisors, and hosts with a few containers. */
const GUESTS = [40, 3, 8, 5, 24, 2, 12] as const;
const FLOW_DAYS = 3;
const FLOWS_PER_WORKLOAD = 5;

type Role = (typeof ROLES)[number];

/** A workload of an application. */
interface Member extends Reported {
  readonly app: number;
  readonly role: Role;
}

/**
 * A company's machines. The nth application has 1/n of the members of the first, and at least three.
 * Four applications share a team and a namespace. A fifth of the members are hosts, and the others are
 * guests. Every member has two addresses, and all but those of every tenth application are enforced.
 */
export class Estate {
  readonly workloads: Reported[] = [];
  readonly #apps: Member[][] = [];

  constructor(size: number) {
    let host: string | undefined;
    let [hosts, room] = [0, 0];
    const addHost = () => {
      host = `metal-${hosts}`;
      room = GUESTS[hosts++ % GUESTS.length] ?? 0;
      const labels = { env: "prod", role: "metal", site: `site-${hosts % SITES}` };
      this.workloads.push({ id: host, labels, addresses: addressesOf(this.workloads.length) });
    };
    for (let app = 0; this.workloads.length < size; app += 1) {
      const members: Member[] = [];
      this.#apps.push(members);
      const count = Math.max(3, Math.round(size / 8 / (app + 1)));
      while (members.length < count && this.workloads.length < size) {
        const isGuest = this.workloads.length % 5 !== 0;
        if (isGuest && room === 0) {
          addHost();
          continue;
        }
        if (isGuest) room -= 1;
        const member = memberOf(app, members.length, this.workloads.length);
        members.push(isGuest && host !== undefined ? { ...member, host } : member);
        this.workloads.push(members.at(-1) ?? member);
      }
    }
  }

  get apps(): number {
    return this.#apps.length;
  }

  /** Returns the documents of the declared repo, by their paths below `resources`. */
  files(): Map<string, string> {
    const files = new Map<string, string>();
    const add = (folder: string, name: string, text: string) =>
      files.set(`${folder}/${name}/${folder.split("/")[1]}.yaml`, text);
    for (let app = 0; app < this.apps; app += 1)
      add("policy/ruleset", `app-${app}`, this.ruleset(app, 9100));
    for (let team = 0; team < this.apps / APPS_PER_TEAM; team += 5) {
      const service = `team-${team}/app-${team * APPS_PER_TEAM}`;
      add("policy/traffic-route", service, route(team, team * APPS_PER_TEAM));
    }
    add("policy/ruleset", "everywhere", EVERYWHERE);
    add("policy/service", "postgres", "kind: Service\nname: postgres\nports: [5432]\n");
    add("policy/address-group", "partners", PARTNERS);
    add("policy/inventory", "prod", inventory("prod", "enforced"));
    add("policy/inventory", "staging", inventory("staging", "simulation"));
    add("tests/connection-tests", "databases", TESTS);
    return files;
  }

  /** Returns an application's ruleset. Its API admits those of two others, one of them a large one. */
  ruleset(app: number, metricsPort: number): string {
    const own = Object.entries(CALLERS).map(
      ([role, caller]) =>
        `  - { name: ${role}-port, peers: [app=app-${app} role=${caller}], ${role === "db" ? "services: [postgres]" : `ports: [${PORTS[role as Role]}]`} }\n`,
    );
    const partners = [(app + 1) % this.apps, app % 20].map((each) => `app=app-${each} role=api`);
    return `kind: Ruleset
name: app-${app}
scope: app=app-${app}
rules:
${own.join("")}  - { name: partners, peers: [${partners.join(", ")}], ports: [8443] }
  - { name: metrics, peers: [10.250.0.0/24], ports: [${metricsPort}] }
`;
  }

  /** Yields the daily flow pages of every member. In staging, no rule allows one of its flows. */
  *flows(): Generator<FlowRecord, void, void> {
    const today = Math.floor(Date.now() / 1_000 / DAY_S);
    for (const members of this.#apps) {
      const byRole = Map.groupBy(members, ({ role }) => role);
      for (const [at, member] of members.entries()) {
        const peers = byRole.get(CALLERS[member.role]) ?? [];
        const from = at % Math.max(1, peers.length - FLOWS_PER_WORKLOAD);
        const callers = peers.slice(from, from + FLOWS_PER_WORKLOAD);
        for (let day = today - FLOW_DAYS + 1; day <= today; day += 1)
          yield flowPage(member, callers, day);
      }
    }
  }
}

const EVERYWHERE = `kind: Ruleset
name: everywhere
scope: env=prod|staging
rules:
  - { name: ssh, peers: [10.251.0.0/24], ports: [22] }
`;

const PARTNERS = "kind: AddressGroup\nname: partners\ncidrs: [198.19.0.0/24]\n";

const TESTS = `kind: ConnectionTests
name: databases
tests:
  - { from: app=app-0 role=api, to: app=app-0 role=db, allowed: [5432/tcp] }
  - { from: app=app-0 role=web, to: env=prod role=db, denied: [5432/tcp] }
`;

function inventory(env: string, mode: string): string {
  return `kind: Inventory\nname: ${env}\nselector: env=${env}\nmode: ${mode}\n`;
}

function route(team: number, app: number): string {
  const service = `team-${team}/app-${app}`;
  return `kind: TrafficRoute
namespace: team-${team}
name: app-${app}
sources: [{ service: ${service}-web }]
destinations: [{ service: ${service}-api }]
split: [{ weight: 1, tags: { service: ${service}-api } }]
`;
}

function memberOf(app: number, at: number, number: number): Member {
  const role = ROLES[at % ROLES.length] ?? "web";
  const team = `team-${Math.floor(app / APPS_PER_TEAM)}`;
  const env = app % 10 === 5 ? "staging" : "prod";
  return {
    app,
    role,
    id: `app-${app}-${role}-${at}`,
    labels: { app: `app-${app}`, role, team, env, site: `site-${number % SITES}` },
    addresses: addressesOf(number),
    serves: {
      namespace: team,
      services: [`${team}/app-${app}-${role}`],
      annotations: { "endpoint.aether.io/port": `${PORTS[role]}` },
    },
  };
}

/** Leaves gaps, so that neighbours' addresses do not merge into ranges. */
function addressesOf(number: number): string[] {
  const spread = number * 3 + 1;
  return [
    `10.${64 + (spread >> 16)}.${(spread >> 8) & 255}.${spread & 255}`,
    `fd00:64::${(spread >> 16) + 1}:${(spread & 0xffff).toString(16)}`,
  ];
}

function flowPage({ id, role, labels }: Member, callers: readonly Member[], day: number) {
  const [from, until] = [BigInt(day * DAY_S), BigInt((day + 1) * DAY_S)];
  const last = BigInt(Math.min(Math.floor(Date.now() / 1_000), Number(until) - 1));
  const flows = callers.map(({ addresses: [address = ""] }, at) => {
    const isStray = at === 0 && labels.env === "staging";
    return {
      source: addressBytes(address),
      prefixLength: 32,
      protocol: 6,
      port: isStray ? 8081 : PORTS[role],
      connections: 10n,
      firstUnixS: from,
      lastUnixS: last,
      answer: FlowAnswer.ANSWERED,
      verdict: isStray ? FlowVerdict.NOT_ALLOWED : FlowVerdict.ALLOWED,
    };
  });
  return create(FlowRecordSchema, {
    workload: id,
    parties: callers.map((caller) => ({ workload: caller.id, labels: { ...caller.labels } })),
    flowParties: callers.map((_, party) => party),
    page: { day, id: BigInt(day), parts: 1, fromUnixS: from, untilUnixS: until, flows },
  });
}
