import { AUTHORITY_FILE } from "./login.ts";
import { ROUTE_CERTIFICATE_FILE, ROUTE_KEY_FILE } from "./route-certificate.ts";

/** One server's view of its cluster. Addresses are `host:port`. */
export interface ClusterConfig {
  readonly listen: string;
  /** The address at which the other servers reach this one. */
  readonly advertise: string;
  /** The route addresses of the other servers. */
  readonly peers: readonly string[];
}

/**
 * The settings that differ between NATS servers. Addresses are `host:port`. nats-server resolves
 * relative paths against its working directory.
 */
export interface ServerConfig {
  readonly name: string;
  readonly listen: string;
  /** The address that a cluster announces to clients. Default: those of all interfaces. */
  readonly advertise?: string;
  /** Address of the monitoring pages, which have no authentication. Default: not served. */
  readonly monitor?: string;
  readonly storeDir: string;
  /** The `nats` folder that `initKeys` writes. */
  readonly keysDir: string;
  /** `keysDir` relative to the configuration file, as `include` requires. Default: `keysDir`. */
  readonly includeDir?: string;
  readonly cluster?: ClusterConfig;
}

// nats-server reads an unquoted value that starts with a digit as a number or a size.
function quote(value: string): string {
  return JSON.stringify(value);
}

/** Returns the text of a nats.conf for a control plane. */
export function formatServerConfig(config: ServerConfig): string {
  const { name, listen, monitor, storeDir, keysDir, includeDir = keysDir, cluster } = config;
  const advertise = config.advertise ? `client_advertise: ${quote(config.advertise)}\n` : "";
  const sync = cluster ? "# A server that missed one asks the others at this interval.\n" : "";
  const interval = cluster ? ', interval: "1s"' : "";
  return `server_name: ${quote(name)}
listen: ${quote(listen)}
${advertise}${monitor === undefined ? "" : `http: ${quote(monitor)}\n`}max_payload: 1MB
# Disconnect a frozen client within 15 s, so that it receives no more requests.
ping_interval: "5s"
ping_max: 2
# Allow time for many hosts that connect at once.
authorization { timeout: 10 }

jetstream {
  store_dir: ${quote(storeDir)}
  # Sync before acknowledging; otherwise a power failure can lose two minutes.
  sync_interval: always
  max_memory_store: 256MB
  max_file_store: 8GB
}

tls {
  cert_file: ${quote(`${keysDir}/server.pem`)}
  key_file: ${quote(`${keysDir}/server.key`)}
  # The default of 2 s is too short for a client on a busy machine.
  timeout: 10
}
${cluster === undefined ? "" : formatCluster(cluster, keysDir)}
# Keeps the account updates from \`ringwall keys apply\` across restarts.
${sync}resolver { type: full, dir: ${quote(`${storeDir}/accounts`)}${interval} }
include ${quote(`${includeDir}/accounts.conf`)}
`;
}

function formatCluster({ listen, advertise, peers }: ClusterConfig, keysDir: string): string {
  return `
cluster {
  name: "ringwall"
  listen: ${quote(listen)}
  advertise: ${quote(advertise)}
  # Mutual TLS: both ends of a route must present a certificate from ca_file.
  tls {
    cert_file: ${quote(`${keysDir}/${ROUTE_CERTIFICATE_FILE}`)}
    key_file: ${quote(`${keysDir}/${ROUTE_KEY_FILE}`)}
    ca_file: ${quote(`${keysDir}/${AUTHORITY_FILE}`)}
    verify: true
    timeout: 5
  }
  routes: [
${peers.map((peer) => `    ${quote(`nats-route://${peer}`)}`).join("\n")}
  ]
}
`;
}
