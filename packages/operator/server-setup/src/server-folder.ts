import { chmod, copyFile, mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { INSTALLATION_ROOT } from "@ringwall/installation";
import { formatServerConfig, ignoreInGit } from "@ringwall/keys";
import { type Address, hostPort } from "@ringwall/text-formats";
import { loopbackOf, natsUrl, type PortName, portOf, routeAddress } from "./address.ts";
import type { ConsoleSetup } from "./console-setup.ts";
import { formatWatchdog, WATCHDOG_FILE } from "./nats-watchdog.ts";
import { isVisibleToServices, type ServiceProgram } from "./service-access.ts";
import {
  CONSOLE_ENVIRONMENT_FILE,
  CONSOLE_FOLDER,
  ENVIRONMENT_FILE,
  formatUnits,
  SYSTEM_STORE,
} from "./units.ts";

/** Where a server's folder holds its copy of nats-server. */
export const NATS_COPY = "bin/nats-server";

/** The settings of one server. */
export interface Server {
  readonly name: string;
  readonly address: Address;
  /** The other servers of its cluster; empty for a single server. */
  readonly peers: readonly Address[];
  readonly prefix: string;
  readonly environment: string | undefined;
  /** Absolute path of nats-server on this machine. */
  readonly natsServer: string;
  /** Undefined: write no units, and keep the store in the server's folder. */
  readonly systemd:
    | {
        readonly directory: string;
        readonly controlPlane: ServiceProgram;
        readonly cli: ServiceProgram;
      }
    | undefined;
  /** Set for the one server that runs the shared console. */
  readonly console?: ConsoleSetup | undefined;
  /** More lines for the environment file, from a single server. */
  readonly keptVariables?: string | undefined;
  /** Set for the one server that takes over a single server's console. */
  readonly keptConsole?:
    | { readonly variables: string; readonly program: ServiceProgram | undefined }
    | undefined;
}

/**
 * Returns whether the server's folder needs a copy of nats-server: a cache may be cleared, a service
 * may be unable to read the original, and another machine has only what comes with Ringwall.
 */
export function needsNatsCopy({ natsServer, peers }: Server): boolean {
  if (natsServer.includes("/.cache/") || !isVisibleToServices(natsServer)) return true;
  return peers.length > 0 && !natsServer.startsWith(INSTALLATION_ROOT);
}

/** Makes Git ignore the parts of a server's folder that can hold secrets, and all of a new folder. */
export function ignoreServerSecrets(folder: string): void {
  ignoreInGit(folder, ["keys", "data", CONSOLE_FOLDER, ENVIRONMENT_FILE, CONSOLE_ENVIRONMENT_FILE]);
}

/** Writes everything but the keys into a server's folder. */
export async function writeServerFolder(folder: string, server: Server): Promise<void> {
  const { systemd } = server;
  const isCopied = needsNatsCopy(server);
  const units =
    systemd &&
    formatUnits({
      ...systemd,
      console: (server.console ?? server.keptConsole)?.program,
      natsServer: isCopied ? join(systemd.directory, NATS_COPY) : server.natsServer,
    });
  const files = {
    "nats.conf": natsConfig(server),
    [WATCHDOG_FILE]: formatWatchdog({
      monitorHost: localHost(server.address),
      monitorPort: portOf(server.address, "monitor"),
      storeDir: storeDir(server),
    }),
    [ENVIRONMENT_FILE]: variables(server) + (server.keptVariables ?? ""),
    ...((server.console ?? server.keptConsole) && {
      [CONSOLE_ENVIRONMENT_FILE]: consoleVariables(server) + (server.keptConsole?.variables ?? ""),
    }),
    ...units,
  };
  ignoreServerSecrets(folder);
  // Explicit modes: the services must reach these files whatever the caller's umask is.
  await chmod(folder, 0o755);
  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(folder, name), text, { flag: "wx" });
    await chmod(join(folder, name), 0o644);
  }
  if (isCopied) {
    const copy = join(folder, NATS_COPY);
    await mkdir(dirname(copy));
    await copyFile(server.natsServer, copy);
    await Promise.all([chmod(dirname(copy), 0o755), chmod(copy, 0o755)]);
  }
}

function storeDir({ systemd }: Server): string {
  return systemd === undefined ? "data" : SYSTEM_STORE;
}

function natsConfig(server: Server): string {
  const { name, address, peers } = server;
  // nats-server listens on IPv4 and IPv6 when it is given 0.0.0.0.
  const listen = (port: PortName) =>
    hostPort(loopbackOf(address) ?? "0.0.0.0", portOf(address, port));
  const cluster = {
    listen: listen("route"),
    advertise: routeAddress(address),
    peers: peers.map(routeAddress),
  };
  return formatServerConfig({
    name,
    listen: listen("client"),
    monitor: monitorAddress(address),
    storeDir: storeDir(server),
    keysDir: "keys/nats",
    ...(peers.length > 0 && { cluster, advertise: hostPort(address.host, address.port) }),
  });
}

function localNatsUrl({ address, peers }: Server): string {
  // The public name may point to a load balancer, or may not resolve on the server itself.
  return natsUrl([{ host: localHost(address), port: address.port }, ...peers]);
}

function consoleVariables(server: Server): string {
  const values = {
    RINGWALL_NATS_URL: localNatsUrl(server),
    RINGWALL_PREFIX: server.prefix,
    ...server.console?.variables,
  };
  // Group names can have any character. systemd and the shell both read this quoting.
  return Object.entries(values)
    .map(([name, value]) => `${name}="${value.replaceAll(/["\\$`]/g, "\\$&")}"\n`)
    .join("");
}

function variables(server: Server): string {
  const { address, peers, prefix, environment } = server;
  const values = {
    RINGWALL_KEYS: "keys",
    RINGWALL_NATS_URL: localNatsUrl(server),
    RINGWALL_NATS_MONITOR_URL: `http://${monitorAddress(address)}`,
    RINGWALL_HTTP_HOST: localHost(address),
    RINGWALL_HTTP_PORT: portOf(address, "health"),
    RINGWALL_REPLICAS: peers.length + 1,
    RINGWALL_PREFIX: prefix,
    ...(environment !== undefined && { RINGWALL_ENVIRONMENT: environment }),
  };
  return Object.entries(values)
    .map(([name, value]) => `${name}=${value}\n`)
    .join("");
}

function monitorAddress(address: Address): string {
  return hostPort(localHost(address), portOf(address, "monitor"));
}

function localHost(address: Address): string {
  return loopbackOf(address) ?? "127.0.0.1";
}
