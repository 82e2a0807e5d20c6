import { isServiceKey } from "@ringwall/endpointmeta";
import { containsCidr, Interner, isAddress, isCidr } from "@ringwall/policy";
import type { EndpointRow } from "@ringwall/wire";
import type { Scope } from "../options.ts";
import type { ParsedServices } from "./parse-result.ts";

/** Maximum distinct service declarations cached. */
const READ_MAX = 4_096;

interface ReadScope {
  readonly services: readonly string[];
  readonly subnets: readonly string[] | undefined;
}

/**
 * The enrolment scopes, which limit the services and addresses that a namespace's workloads may
 * claim.
 */
export class Scopes {
  /**
   * Cache of parsed service declarations. It lives here because the result depends on the scopes.
   */
  readonly services = new Interner<ParsedServices>(READ_MAX);
  /** The rows in that cache share these maps, which take up to 12 KB each in V8. */
  readonly portClasses = new Interner<EndpointRow["portClasses"]>(READ_MAX);
  readonly #scopes = new Map<string, ReadScope>();

  /** Throws RangeError on a service pattern or subnet that does not parse. */
  constructor(scopes: Readonly<Record<string, Scope>> = {}) {
    for (const [namespace, scope] of Object.entries(scopes)) {
      this.#scopes.set(namespace, readScope(namespace, scope));
    }
  }

  /** True if a workload of this namespace may serve the service. */
  allowsService(namespace: string, service: string): boolean {
    return matchesService(this.#servicesOf(namespace), service);
  }

  /** True if a workload of this namespace may have the address. */
  allowsAddress(namespace: string, address: string): boolean {
    const subnets = this.#scopes.get(namespace)?.subnets;
    return subnets === undefined || subnets.some((subnet) => containsCidr(subnet, address));
  }

  /** Formats a namespace's allowed services for error messages. */
  describeServices(namespace: string): string {
    return this.#servicesOf(namespace).join(", ");
  }

  #servicesOf(namespace: string): readonly string[] {
    return this.#scopes.get(namespace)?.services ?? [`${namespace}/*`];
  }
}

function readScope(namespace: string, scope: Scope): ReadScope {
  const patterns = scope.services ?? [`${namespace}/*`];
  for (const pattern of patterns) {
    if (!isServicePattern(pattern)) {
      throw new RangeError(
        `scope ${namespace}: service "${pattern}" is not allowed: write <namespace>/<service> or <namespace>/*`,
      );
    }
  }
  const stranger = scope.subnets?.find((text) => !isSubnet(text));
  if (stranger !== undefined) {
    throw new RangeError(`scope ${namespace}: subnet "${stranger}" is not <address>/<length>`);
  }
  return { services: patterns, subnets: scope.subnets };
}

/** True for `<namespace>/<service>` and `<namespace>/*`. */
export function isServicePattern(text: string): boolean {
  return isServiceKey(text.replace(/\/\*$/, "/x"));
}

/** True if one of the patterns covers the service. */
export function matchesService(patterns: readonly string[], service: string): boolean {
  const owner = service.slice(0, service.indexOf("/"));
  return patterns.includes(service) || patterns.includes(`${owner}/*`);
}

/**
 * Returns whether `text` is a CIDR prefix or a bare address, which counts as a single-host subnet.
 */
export function isSubnet(text: string): boolean {
  return isCidr(text) || isAddress(text);
}
