import { isIP } from "node:net";
import { OperatorError } from "@ringwall/basics";
import { type Address, hostPort } from "@ringwall/text-formats";

const DEFAULT_PORT = 4222;
const CLUSTER_SIZE = 3;
/** Distance of a server's ports from its client port: by default 4222, 6222, 8222 and 9222. */
const PORT_OFFSETS = { client: 0, route: 2000, monitor: 4000, health: 5000 } as const;
/** The services are unprivileged, and the port with the largest offset must exist. */
const PORT_RANGE = { min: 1024, max: 65_535 - PORT_OFFSETS.health };
const ADDRESS = /^(?:(?:nats|tls):\/\/)?(?:\[([\da-f:.]+)\]|([\w.-]+))(?::(\d+))?\/?$/;
const HOST_NAME = /^(?![\d.]+$)\w[\w-]*(?:\.\w[\w-]*)*$/;

/** The purpose of one of a server's ports. */
export type PortName = keyof typeof PORT_OFFSETS;

/** Parses `HOST`, `HOST:PORT` or `nats://HOST:PORT`. Throws OperatorError `usage`. */
export function parseAddress(text: string): Address {
  const input = text.trim().toLowerCase();
  const [, ipv6, name, digits] = ADDRESS.exec(isIP(input) === 6 ? `[${input}]` : input) ?? [];
  const host = ipv6 ?? name ?? "";
  if (isIP(host) === 0 && !HOST_NAME.test(host)) {
    throw new OperatorError("usage", `"${text}" is not a host name or an IP address`, {
      hint: "examples: ringwall.example.com, 10.0.0.5:4222, [fd00::5]:4222",
    });
  }
  if (/^[0.:]+$/.test(host)) {
    throw new OperatorError("usage", `hosts cannot connect to ${host}`, {
      hint: "give the name or address at which your hosts reach this server",
    });
  }
  const port = digits === undefined ? DEFAULT_PORT : Number(digits);
  if (port < PORT_RANGE.min || port > PORT_RANGE.max) {
    throw new OperatorError(
      "usage",
      `port ${digits} is outside ${PORT_RANGE.min} to ${PORT_RANGE.max}`,
    );
  }
  return { host, port };
}

/** Parses the three comma-separated servers of a cluster. Throws OperatorError `usage`. */
export function parseCluster(text: string): Address[] {
  const servers = text.split(",").map(parseAddress);
  if (servers.length !== CLUSTER_SIZE) {
    throw new OperatorError(
      "usage",
      `--cluster needs ${CLUSTER_SIZE} servers, not ${servers.length}`,
      {
        hint: "example: --cluster a.example.com,b.example.com,c.example.com",
      },
    );
  }
  const used = servers.flatMap(({ host, port }) =>
    Object.values(PORT_OFFSETS).map((offset) => hostPort(host, port + offset)),
  );
  const duplicate = used.find((address, index) => used.indexOf(address) !== index);
  if (duplicate !== undefined) {
    throw new OperatorError("usage", `two servers of --cluster would use ${duplicate}`);
  }
  return servers;
}

/** Returns the number of one of a server's ports. */
export function portOf({ port }: Address, name: PortName): number {
  return port + PORT_OFFSETS[name];
}

/** Returns the `host:port` at which the other servers reach a server. */
export function routeAddress(address: Address): string {
  return hostPort(address.host, portOf(address, "route"));
}

/** The inverse of `routeAddress`. Throws OperatorError `usage`. */
export function parseRouteAddress(text: string): Address {
  return parseAddress(text.replace(/\d+$/, (port) => String(Number(port) - PORT_OFFSETS.route)));
}

/** Returns the name of a server and of its folder: the host, plus the port if a peer shares it. */
export function serverName({ host, port }: Address, peers: readonly Address[]): string {
  const name = host.replaceAll(":", "_");
  return peers.some((peer) => peer.host === host) ? `${name}-${port}` : name;
}

/** Formats addresses as comma-separated NATS URLs. */
export function natsUrl(addresses: readonly Address[]): string {
  return addresses.map(({ host, port }) => `nats://${hostPort(host, port)}`).join(",");
}

/** Returns the IP address of a loopback host, or undefined for any other host. */
export function loopbackOf({ host }: Address): string | undefined {
  if (host === "localhost") return "127.0.0.1";
  return host === "::1" || (isIP(host) === 4 && host.startsWith("127.")) ? host : undefined;
}
