/** Says for every command of the CLI what it may change, and how a test makes it cut a connection. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** What a command must not get past silently. */
export type Hazard = "agent down" | "recorded flow" | "failing test" | "waiting commit";

/** A caller `web`, which a ruleset lets reach port 5432 of the enforced host `db`. Each writer has its own pair. */
export interface Pair {
  readonly web: string;
  readonly db: string;
  readonly webAddress: string;
  /** A new folder for the command's files. */
  readonly folder: string;
  /** Runs a command of the set-up without waiting, past every check, and returns its JSON. */
  readonly force: (line: string, stdin?: string) => Promise<{ commit: { sequence: number } }>;
  readonly run: (line: string) => Promise<unknown>;
}

/** One way to write. */
export interface Writer {
  /** Its path in the program. */
  readonly command: string;
  /** Prepares the pair, and returns the arguments that take the caller's access away. */
  readonly prepare: (pair: Pair) => Promise<string> | string;
  /** Registers the caller. Default: as an imported host. */
  readonly register?: (pair: Pair) => Promise<unknown>;
  /** The hazards that cannot concern it, each with the reason. */
  readonly exempt?: Partial<Record<Hazard, string>>;
}

/** The ruleset of a pair, with the port that it opens. */
export function ruleset({ web, db }: Pick<Pair, "web" | "db">, port: number): string {
  return `{ kind: Ruleset, name: ${db}, scope: role=${db}, rules: [{ peers: [role=${web}], ports: [${port}] }] }`;
}

function write({ folder }: Pair, name: string, text: string): string {
  const path = join(folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

function pod({ web, webAddress }: Pair, role: string): string {
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { namespace: "shop", name: web, labels: { role } },
    spec: { containers: [{ name: "app" }] },
    status: { phase: "Running", podIP: webAddress, podIPs: [{ ip: webAddress }] },
  });
}

const NO_COMMIT = { "waiting commit": "It writes no document, so the rollback stays whole." };
const EMERGENCY = "It cuts off a compromised host, which is meant to end that host's traffic.";
const NO_RULE = "It changes no document and no label.";

/** The commands that change what hosts enforce. */
export const WRITERS: Readonly<Record<string, Writer>> = {
  apply: {
    command: "apply",
    prepare: (pair) => write(pair, "rules.yaml", ruleset(pair, 5433)),
  },
  "apply --repo": {
    command: "apply",
    prepare: async (pair) => {
      const { folder, db, run, force } = pair;
      const file = `gateways/shop/resources/policy/ruleset/${db}/ruleset.yaml`;
      await run(`init ${folder} --env prod --gateway shop`);
      write(pair, file, ruleset(pair, 5432));
      await force(`apply --repo ${folder} --env prod`);
      write(pair, file, ruleset(pair, 5433));
      return `--repo ${folder} --env prod --allow-drift test`;
    },
  },
  delete: {
    command: "delete",
    // With its only rule gone, the host stays enforced.
    prepare: ({ db }) => `ruleset ${db}`,
  },
  label: { command: "label", prepare: ({ web }) => `${web} role=other` },
  mode: {
    command: "mode",
    prepare: async (pair) => {
      await pair.force(`mode ${pair.db} visibility`);
      await pair.force("apply -", ruleset(pair, 5433));
      return `${pair.db} enforced`;
    },
    exempt: { "failing test": "Tests judge every workload as if it were enforced." },
  },
  rollback: {
    command: "rollback",
    prepare: async (pair) => {
      await pair.force("apply -", ruleset(pair, 5433));
      const { commit } = await pair.force("apply -", ruleset(pair, 5432));
      return `--commit ${commit.sequence} --yes`;
    },
  },
  "confirm --reject": {
    command: "confirm",
    prepare: async (pair) => {
      await pair.force("apply -", ruleset(pair, 5433));
      await pair.force("apply - --confirm-within 1h", ruleset(pair, 5432));
      return "--reject";
    },
    exempt: {
      "recorded flow": "It does what the deadline would do, which nothing may stop.",
      "failing test": "It does what the deadline would do, which nothing may stop.",
      "waiting commit": "It is the explicit decision about that commit.",
    },
  },
  allow: {
    command: "allow",
    prepare: ({ web, db }) => `${web} ${db}:80 --for 1h -m test`,
    exempt: {
      "recorded flow": "It only opens.",
      "failing test": "It only opens.",
      "waiting commit": "The rollback neither removes nor needs a grant.",
    },
  },
  quarantine: {
    command: "quarantine",
    prepare: ({ web }) => web,
    exempt: {
      "recorded flow": EMERGENCY,
      "failing test": EMERGENCY,
      "waiting commit": "It must always pass. The rollback then undoes the commit around it.",
    },
  },
  "workload admit": {
    command: "workload admit",
    prepare: ({ web }) => `${web} role=other --replace`,
    exempt: NO_COMMIT,
  },
  "workload deregister": {
    command: "workload deregister",
    prepare: ({ web }) => web,
    exempt: NO_COMMIT,
  },
  "import csv": {
    command: "import csv",
    prepare: (pair) =>
      `${write(pair, "hosts.csv", `hostname,role\n${pair.web},other\n`)} --apply --replace`,
    exempt: NO_COMMIT,
  },
  "import ansible": {
    command: "import ansible",
    prepare: (pair) =>
      `${write(pair, "hosts.json", `{"_meta":{"hostvars":{"${pair.web}":{"role":"other"}}}}`)} --vars role --apply --replace`,
    exempt: NO_COMMIT,
  },
  "import kubernetes": {
    command: "import kubernetes",
    register: (pair) =>
      pair.force(`import kubernetes -f ${write(pair, "before.json", pod(pair, pair.web))}`),
    prepare: (pair) => `-f ${write(pair, "after.json", pod(pair, "other"))}`,
    exempt: NO_COMMIT,
  },
  "agent revoke": {
    command: "agent revoke",
    prepare: ({ web }) => web,
    exempt: { "recorded flow": EMERGENCY, "failing test": EMERGENCY, ...NO_COMMIT },
  },
};

/**
 * The commands that write only to a control plane in trouble, and refuse a healthy one. Each has the
 * reason why the hazards cannot concern it.
 */
export const RECOVERIES: Readonly<Record<string, { line: string; reason: string }>> = {
  "accept-state": {
    line: "accept-state --expect-commits 0",
    reason: `${NO_RULE} A test of its own stops an agent of a restored control plane.`,
  },
  "leases lift": {
    line: "leases lift --reason gone",
    reason: `${NO_RULE} A host whose agent is down is among those that it declares gone.`,
  },
};

/** The other commands, by the reason why they cannot change what a registered host enforces. */
export const HARMLESS: Readonly<Record<string, readonly string[]>> = {
  "They only read, or write local files.": [
    "agent counters",
    "agent names",
    "agent routes",
    "agent status",
    "audit",
    "backup",
    "completion",
    "console",
    "doctor",
    "explain",
    "explain route",
    "flows",
    "get address-groups",
    "get alert-sinks",
    "get containers",
    "get endpoints",
    "get grants",
    "get inventory",
    "get kubernetes-policies",
    "get policy",
    "get ports",
    "get rows",
    "get rulesets",
    "get services",
    "get tests",
    "get traffic-routes",
    "get workloads",
    "history",
    "init",
    "kubernetes connect",
    "kubernetes export-keys",
    "leases show",
    "lint",
    "lint annotations",
    "lint repo",
    "matrix",
    "operator list",
    "plan",
    "pull",
    "render",
    "show",
    "status",
    "suggest",
    "test",
    "token list",
    "topology diff",
    "trace",
    "verify",
    "version",
    "watch",
  ],
  "They change who may log in, but no rule, label or address.": [
    "keys apply",
    "keys init",
    "keys rotate role",
    "keys rotate tls",
    "operator add",
    "operator revoke",
    "token create",
    "token revoke",
  ],
  "They change the servers or the form of the store, but none of its documents or workloads.": [
    "migrate",
    "serve",
    "server replace",
    "topology apply",
  ],
  "They fill an empty installation, which has no flows, tests or waiting commit to protect.": [
    "demo",
    "dev",
    "kubernetes setup",
    "restore",
    "server init",
  ],
  "They act on the machine that runs them, as its agent.": [
    "agent containers",
    "agent down",
    "agent drain",
    "agent join",
    "agent publish-names",
    "agent run",
    "kubernetes clean-nodes",
  ],
  "It only sends a message to a sink.": ["alerts test"],
};
