import { join } from "node:path";
import { CALLBACK_PATH } from "@ringwall/console-server";
import { SERVER_DIRECTORY } from "@ringwall/installation";
import {
  BACKUP_KEYS,
  CONSOLE_ENVIRONMENT_FILE,
  ENVIRONMENT_FILE,
  folderOf,
  type Installation,
  NATS_COPY,
  needsNatsCopy,
  PLAIN_BACKUPS,
  portOf,
  type Server,
  type SingleServer,
  SYSTEM_BACKUPS,
} from "@ringwall/server-setup";
import { hostPort } from "@ringwall/text-formats";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import type { OwnHost } from "../commands/operate/server-join.ts";
import { labelText } from "./labels.ts";

/** Returns the lines that tell the user how to start an installation and add the first host. */
export function nextSteps(installation: Installation, isDefaultContext: boolean): string[] {
  if (installation.origin !== undefined) return growthSteps(installation);
  const { directory, url, servers } = installation;
  const flags = contextFlags(installation, isDefaultContext);
  return [
    `Wrote the keys and configuration to ${directory}.`,
    `Hosts will connect to ${url}.`,
    "",
    ...startSteps(installation),
    "",
    "Then create a join token for your first host:",
    `  ringwall${flags} token create --id HOST_ID`,
    "",
    ...servers.flatMap(consoleSteps),
    ...firewallSteps(servers),
    ...backupSteps(directory, servers[0]?.systemd ? SYSTEM_BACKUPS : `./${PLAIN_BACKUPS}`),
  ];
}

/** Returns the lines that follow `server init --join`. `servers` is the server, if it was written now. */
export function joinedSteps(
  server: SingleServer,
  { id, labels, mode, engines }: OwnHost,
  isDefaultContext: boolean,
  servers: readonly Server[] = [],
): string[] {
  const { directory, url } = server;
  const ringwall = `ringwall${contextFlags(server, isDefaultContext)}`;
  const [key = "role", value = "server"] = Object.entries(labels)[0] ?? [];
  const isLocal = /^nats:\/\/(127\.|localhost|\[::1\])/.test(url);
  return [
    `The control plane runs at ${url}${isLocal ? ", for this machine alone" : ""}.`,
    `Its first host is ${id} (${labelText(labels) || "no labels"}), in ${mode} mode.`,
    "",
    ...(engines.length === 0
      ? [
          "No container engine runs. Once one does, repeat `ringwall server init --join`.",
          "To see who calls this host:",
          `  ${ringwall} flows`,
        ]
      : [
          `It follows the containers of ${engines.join(" and ")}. To give a Compose project rules,`,
          `put this into a file, and run \`${ringwall} apply FILE\`:`,
          `  { kind: Containers, name: NAME, project: NAME, hosts: ${key}=${value} }`,
        ]),
    "",
    ...servers.flatMap(consoleSteps),
    ...(isLocal || servers.length === 0 ? [] : firewallSteps(servers)),
    ...backupSteps(directory, SYSTEM_BACKUPS),
  ];
}

function contextFlags(
  { directory, prefix }: Pick<Installation, "directory" | "prefix">,
  isDefaultContext: boolean,
): string {
  return [
    ...(isDefaultContext ? [] : [` --context ${quoteShellWord(join(directory, "keys", "admin"))}`]),
    ...(prefix === "rw" ? [] : [` --prefix ${prefix}`]),
  ].join("");
}

function backupSteps(directory: string, backups: string): string[] {
  return [
    `Daily backups go to ${backups}; copy them to another machine.`,
    `Back up ${join(directory, "keys", "root")} and keep it offline:`,
    "anyone who has it controls the whole fleet.",
  ];
}

function growthSteps(installation: Installation): string[] {
  const { directory, servers } = installation;
  return [
    `Copied the keys to ${join(directory, "keys")}.`,
    "The single server is unchanged. Each new server has a folder:",
    ...servers.map((each) => `  ${folderOf(installation, each)}`),
    "",
    ...servers.flatMap(consoleSteps),
    ...firewallSteps(servers),
    "Do not start the new services before you have restored a backup:",
    "see docs/operations/servers.md#grow-to-three-servers.",
  ];
}

function startSteps(installation: Installation): string[] {
  const { directory, servers } = installation;
  const [server] = servers;
  if (server === undefined) return [];
  if (servers.length === 1) {
    const hint = "(No systemd? Delete the new directory and repeat with --no-systemd.)";
    return [
      "Start the control plane:",
      ...startCommands(server, directory),
      ...(server.systemd === undefined ? [] : [`  ${hint}`]),
    ];
  }
  return [
    "Install Ringwall and Node on each server at the same paths as here.",
    `Copy each folder to ${SERVER_DIRECTORY} on its server, keeping file modes:`,
    ...servers.map((each) => `  ${folderOf(installation, each)}`),
    "",
    "Start the control plane on each server:",
    ...startCommands(server, SERVER_DIRECTORY),
  ];
}

function startCommands(server: Server, directory: string): string[] {
  if (server.systemd !== undefined) {
    return [`  systemctl enable --now ${quoteShellWord(directory)}/*.service`];
  }
  return [
    `  cd ${quoteShellWord(directory)}`,
    `  ${needsNatsCopy(server) ? NATS_COPY : quoteShellWord(server.natsServer)} --config nats.conf &`,
    `  env $(cat ${ENVIRONMENT_FILE}) ringwall serve &`,
    `  mkdir -p ${PLAIN_BACKUPS}`,
    `  env $(cat ${ENVIRONMENT_FILE}) ringwall backup ${PLAIN_BACKUPS} --daily \\`,
    `    --context ${BACKUP_KEYS} &`,
  ];
}

function consoleSteps({ name, systemd, console: setup }: Server): string[] {
  if (setup === undefined) return [];
  const start = [
    "Start it in the server's folder:",
    `  (set -a; . ./${CONSOLE_ENVIRONMENT_FILE}; exec ringwall console) &`,
  ];
  return [
    `The console listens on ${hostPort(setup.listen.host, setup.listen.port)} of ${name}.`,
    ...(systemd === undefined ? start : []),
    "Register its redirect URI with your identity provider:",
    `  ${new URL(CALLBACK_PATH, setup.url)}`,
    "",
  ];
}

function firewallSteps(servers: readonly Server[]): string[] {
  const ports = (name: "client" | "route") =>
    [...new Set(servers.map(({ address }) => portOf(address, name)))].join(", ");
  const routes = servers.length > 1 ? `, and ${ports("route")} between the servers` : "";
  return [`Allow TCP port ${ports("client")} from your hosts${routes}.`];
}
