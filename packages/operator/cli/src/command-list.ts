import { splitShellWords } from "@ringwall/text-formats/shell-words";
import type { Command } from "commander";
import type { CommandContext } from "./session.ts";

/** A top-level command. The entry has everything that the program's help shows about it. */
export interface CommandEntry {
  readonly name: string;
  readonly summary?: string;
  /** The description, unless the command sets its own. Listed if there is no summary. */
  readonly description?: string;
  /** Imports the function that defines the command's arguments, options, help and action. */
  readonly load: () => Promise<(context: CommandContext) => Command>;
}

/** The top-level commands, by their heading in `ringwall help --all`. */
export const COMMAND_GROUPS: Readonly<Record<string, readonly CommandEntry[]>> = {
  "Try it:": [
    {
      name: "dev",
      summary: "run a control plane with the example fleet",
      load: async () => (await import("./commands/try/dev.ts")).devCommand,
    },
    {
      name: "demo",
      summary: "try the example with real agents, kernels and packets",
      load: async () => (await import("./commands/try/demo.ts")).demoCommand,
    },
  ],
  "Inspect:": [
    {
      name: "console",
      summary: "view the fleet in a browser",
      load: async () => (await import("./commands/inspect/console.ts")).consoleCommand,
    },
    {
      name: "get",
      summary: "list workloads and documents, or print a document",
      load: async () => (await import("./commands/inspect/get.ts")).getCommand,
    },
    {
      name: "status",
      summary: "services, configuration and agents at a glance",
      load: async () => (await import("./commands/inspect/status.ts")).statusCommand,
    },
    {
      name: "history",
      summary: "list commits, or the policy versions of a workload",
      load: async () => (await import("./commands/inspect/history.ts")).historyCommand,
    },
    {
      name: "audit",
      summary: "show the audit log of changes and refused requests",
      load: async () => (await import("./commands/inspect/audit.ts")).auditCommand,
    },
    {
      name: "trace",
      summary: "trace a commit's rollout to the hosts, with timings",
      load: async () => (await import("./commands/inspect/trace.ts")).traceCommand,
    },
    {
      name: "show",
      summary: "show a commit and its changes",
      load: async () => (await import("./commands/inspect/show.ts")).showCommand,
    },
    {
      name: "watch",
      summary: "watch new policies reach the agents, live",
      load: async () => (await import("./commands/inspect/watch.ts")).watchCommand,
    },
    {
      name: "matrix",
      summary: "show allowed connections between groups of workloads",
      load: async () => (await import("./commands/inspect/matrix.ts")).matrixCommand,
    },
    {
      name: "flows",
      summary: "list the connections that hosts have observed",
      load: async () => (await import("./commands/inspect/flows.ts")).flowsCommand,
    },
    {
      name: "explain",
      summary: "explain a connection's verdict or a route's selection",
      load: async () => (await import("./commands/inspect/explain.ts")).explainCommand,
    },
  ],
  "Change:": [
    {
      name: "apply",
      summary: "commit YAML files or a declared repo to the live configuration",
      load: async () => (await import("./commands/change/apply.ts")).applyCommand,
    },
    {
      name: "delete",
      summary: "delete documents from the live configuration",
      load: async () => (await import("./commands/change/delete.ts")).deleteCommand,
    },
    {
      name: "label",
      summary: "set or remove labels of a workload",
      load: async () => (await import("./commands/change/label.ts")).labelCommand,
    },
    {
      name: "mode",
      summary: "set the enforcement mode of workloads",
      load: async () => (await import("./commands/change/mode.ts")).modeCommand,
    },
    {
      name: "allow",
      summary: "allow a connection for a limited time",
      load: async () => (await import("./commands/change/allow.ts")).allowCommand,
    },
    {
      name: "quarantine",
      summary: "isolate a workload from the network, or release it",
      load: async () => (await import("./commands/change/quarantine.ts")).quarantineCommand,
    },
    {
      name: "rollback",
      summary: "restore the configuration of an earlier commit",
      load: async () => (await import("./commands/change/rollback.ts")).rollbackCommand,
    },
    {
      name: "confirm",
      summary: "confirm a commit made with --confirm-within",
      load: async () => (await import("./commands/change/confirm.ts")).confirmCommand,
    },
  ],
  "Declare:": [
    {
      name: "init",
      summary: "create a declared repo, which keeps your rules in Git",
      load: async () => (await import("./commands/declare/init.ts")).initCommand,
    },
    {
      name: "render",
      summary: "validate a declared repo and list its rendered files",
      load: async () => (await import("./commands/declare/render.ts")).renderCommand,
    },
    {
      name: "plan",
      summary: "show what applying a declared repo would change",
      load: async () => (await import("./commands/declare/plan.ts")).planCommand,
    },
    {
      name: "test",
      summary: "run the connection tests of the live configuration or a repo",
      load: async () => (await import("./commands/declare/test.ts")).testCommand,
    },
    {
      name: "pull",
      summary: "write the live configuration into a declared repo",
      load: async () => (await import("./commands/declare/pull.ts")).pullCommand,
    },
    {
      name: "verify",
      summary: "check that the live configuration matches a declared repo",
      load: async () => (await import("./commands/declare/verify.ts")).verifyCommand,
    },
    {
      name: "suggest",
      summary: "suggest rulesets that allow the observed flows",
      load: async () => (await import("./commands/declare/suggest.ts")).suggestCommand,
    },
  ],
  "Operate:": [
    {
      name: "server",
      description: "Set up a production control plane.",
      load: async () => (await import("./commands/operate/server.ts")).serverCommand,
    },
    {
      name: "serve",
      summary: "run all services of a control plane in one process",
      load: async () => (await import("./commands/operate/serve.ts")).serveCommand,
    },
    {
      name: "agent",
      summary: "join this host, run its agent, or inspect its policy",
      load: async () => (await import("./commands/operate/agent.ts")).agentCommand,
    },
    {
      name: "kubernetes",
      summary: "connect to a control plane that the Helm chart installed",
      load: async () => (await import("./commands/operate/kubernetes.ts")).kubernetesCommand,
    },
    {
      name: "token",
      summary: "manage join tokens, which let hosts join the fleet",
      description: "Manages join tokens, which let hosts join the fleet.",
      load: async () => (await import("./commands/operate/token.ts")).tokenCommand,
    },
    {
      name: "operator",
      summary: "manage the users of this control plane",
      load: async () => (await import("./commands/operate/operator.ts")).operatorCommand,
    },
    {
      name: "keys",
      summary: "manage the keys of NATS servers, services and users",
      load: async () => (await import("./commands/operate/keys.ts")).keysCommand,
    },
    {
      name: "workload",
      summary: "register and remove workloads manually",
      description: "Registers and removes workloads manually.",
      load: async () => (await import("./commands/operate/workload.ts")).workloadCommand,
    },
    {
      name: "import",
      summary: "import workloads from other systems",
      load: async () => (await import("./commands/operate/import.ts")).importCommand,
    },
    {
      name: "leases",
      summary: "inspect or resume the expiry of workloads without heartbeats",
      load: async () => (await import("./commands/operate/leases.ts")).leasesCommand,
    },
    {
      name: "alerts",
      summary: "test the delivery of alerts",
      load: async () => (await import("./commands/operate/alerts.ts")).alertsCommand,
    },
    {
      name: "topology",
      summary: "manage the control plane's streams and buckets",
      load: async () => (await import("./commands/operate/topology.ts")).topologyCommand,
    },
    {
      name: "backup",
      summary: "write the control plane's store to an archive",
      load: async () => (await import("./commands/operate/backup.ts")).backupCommand,
    },
    {
      name: "restore",
      summary: "restore an archive into an empty store",
      load: async () => (await import("./commands/operate/backup.ts")).restoreCommand,
    },
    {
      name: "migrate",
      summary: "convert the NATS store of an older release",
      load: async () => (await import("./commands/operate/migrate.ts")).migrateCommand,
    },
    {
      name: "doctor",
      summary: "diagnose the host, NATS and the control plane",
      load: async () => (await import("./commands/operate/doctor.ts")).doctorCommand,
    },
    {
      name: "accept-state",
      summary: "accept the current state after data loss or a restore",
      load: async () => (await import("./commands/operate/accept-state.ts")).acceptStateCommand,
    },
  ],
  "Other:": [
    {
      name: "lint",
      summary: "check files without a control plane",
      load: async () => (await import("./commands/other/lint.ts")).lintCommand,
    },
    {
      name: "completion",
      summary: "print a completion script for a shell",
      load: async () => (await import("./commands/other/completion.ts")).completionCommand,
    },
    {
      name: "version",
      summary: "show the version of the CLI",
      load: async () => (await import("./commands/other/version.ts")).versionCommand,
    },
  ],
};

/** All top-level commands. */
export const COMMANDS: readonly CommandEntry[] = Object.values(COMMAND_GROUPS).flat();

/** The commands that `ringwall --help` shows, in the order in which a new user needs them. */
export const COMMON_COMMANDS: readonly string[] = [
  "dev",
  "status",
  "get",
  "explain",
  "flows",
  "apply",
  "mode",
  "rollback",
  "init",
  "plan",
  "pull",
  "doctor",
];

/**
 * Returns the commands that these arguments can select: all whose name is among them, wherever it stands.
 * `ringwall completion` also needs the commands on the line that it completes.
 */
export function commandsNamedIn(argv: readonly string[]): CommandEntry[] {
  const words = argv.includes("completion")
    ? argv.flatMap((argument) => splitShellWords(argument).words)
    : argv;
  return COMMANDS.filter(({ name }) => words.includes(name));
}
