import { isIpv6, parseV4, parseV6 } from "@ringwall/addresses";

/** An IP version. */
export type Family = 4 | 6;

/** Where a route can send the connections to one of a service's ports. */
export interface Endpoint {
  readonly protocol: "tcp" | "udp";
  readonly family: Family;
  /** IP address without brackets or port. */
  readonly address: string;
  readonly port: number;
  /** The port that callers dial. */
  readonly servicePort: number;
}

const ENDPOINT = /^(tcp|udp)\/(?:\[([0-9A-Fa-f:.]+)\]|([0-9.]+)):(\d{1,5})@(\d{1,5})$/;
const MAX_PORT = 65_535;

/** Formats an address and port, such as `10.0.0.1:80` or `[fd00::1]:80`. */
export function socketText({ address, port }: Pick<Endpoint, "address" | "port">): string {
  return isIpv6(address) ? `[${address}]:${port}` : `${address}:${port}`;
}

/** Formats an endpoint as a rendered split lists it, such as `tcp/10.0.0.1:8080@80`. */
export function formatEndpoint(endpoint: Endpoint): string {
  return `${endpoint.protocol}/${socketText(endpoint)}@${endpoint.servicePort}`;
}

/** Parses the result of `formatEndpoint`. Throws RangeError for any other text. */
export function parseEndpoint(text: string): Endpoint {
  const [, protocol, address6, address4 = "", served, dialled] = ENDPOINT.exec(text) ?? [];
  const [port, servicePort] = [Number(served), Number(dialled)];
  const isAddress = address6 ? parseV6(address6) !== undefined : parseV4(address4) >= 0;
  if ((protocol !== "tcp" && protocol !== "udp") || !isAddress || (port | servicePort) > MAX_PORT) {
    throw new RangeError(`endpoint "${text}" can't be read`);
  }
  return { protocol, family: address6 ? 6 : 4, address: address6 ?? address4, port, servicePort };
}

/** Parses a port such as `tcp/80`. Throws RangeError for any other text. */
export function parseDialledPort(text: string): Pick<Endpoint, "protocol" | "servicePort"> {
  const [, protocol, number] = /^(tcp|udp)\/(\d{1,5})$/.exec(text) ?? [];
  if ((protocol !== "tcp" && protocol !== "udp") || Number(number) > MAX_PORT)
    throw new RangeError(`port "${text}" can't be read`);
  return { protocol, servicePort: Number(number) };
}
