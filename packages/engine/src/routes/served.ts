import { packetCidr } from "@ringwall/addresses";
import { rowProblem } from "@ringwall/endpointmeta";
import { Isolation, type RowSpec, rowAddresses, type WorkloadSpec } from "@ringwall/policy";
import { PortClass } from "@ringwall/wire";

/** A service row that routes may point to, with its endpoints. */
interface ServedRow {
  readonly row: RowSpec;
  /** Endpoints in the format of a rendered split. */
  readonly endpoints: readonly string[];
}

/** The service rows that a workload serves. */
interface Served {
  readonly rows: readonly ServedRow[];
  /** Number of invalid rows and addresses that were skipped. */
  readonly skipped: number;
}

/**
 * Returns a workload's rows and endpoints, except the endpoints that `isolation` excludes. A
 * draining, stale or expired workload has none.
 */
export function readServed(spec: WorkloadSpec, isolation: Isolation = Isolation.NONE): Served {
  const { rows, presence } = spec;
  const served: ServedRow[] = [];
  let skipped = 0;
  for (const row of rows) {
    if (rowProblem(row) !== "") {
      skipped += 1;
    } else if (presence === "live" && row.weight !== 0) {
      const endpoints: string[] = [];
      for (const text of rowAddresses(spec, row)) {
        const address = bareAddress(text);
        if (address === undefined) {
          skipped += 1;
        } else if (isolation.exclusion(spec, row, text) === undefined) {
          addEndpoints(row, address, endpoints);
        }
      }
      served.push({ row, endpoints });
    }
  }
  return { rows: served, skipped };
}

/** True for an endpoint of an IPv6 address. */
export function isIpv6Endpoint(endpoint: string): boolean {
  return endpoint.includes("[");
}

/** Formats an endpoint as a rendered split lists it. */
export function endpointText(protocol: string, address: string, port: number): string {
  return `${protocol}/${address.includes(":") ? `[${address}]` : address}:${port}@${port}`;
}

function addEndpoints(row: RowSpec, address: string, endpoints: string[]): void {
  for (const port of new Set([...(row.port === 0 ? [] : [row.port]), ...row.ports])) {
    if (Number.isInteger(port) && port >= 1 && port <= 65_535) {
      const protocol = row.portClasses[port] === PortClass.UDP ? "udp" : "tcp";
      endpoints.push(endpointText(protocol, address, port));
    }
  }
}

/** Returns the canonical form of a bare address, or undefined if `text` is not one. */
function bareAddress(text: string): string | undefined {
  if (text.includes("/")) return undefined;
  const route = packetCidr(text);
  return /\/(32|128)$/.test(route) ? route.slice(0, route.indexOf("/")) : undefined;
}
