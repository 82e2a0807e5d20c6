import { existsSync } from "node:fs";
import { parseAnySource, parsePrefixes, parseRoutedPool } from "@ringwall/agent";
import { AgentError } from "@ringwall/basics";
import type { AgentOptions } from "./options.ts";

/** A Kubernetes namespace is an RFC 1123 label. */
const NAMESPACE = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;

/** How an agent finds its guests' addresses, and what applies to guests without a policy. */
export interface GuestOptions {
  readonly source:
    | { readonly kind: "file"; readonly path: string; readonly stateDir: string }
    /** Only the containers of admitted projects, which a guests file can have beside it too. */
    | { readonly kind: "containers" }
    | { readonly kind: "registry" }
    | { readonly kind: "nri"; readonly socket: string };
  readonly networks: readonly string[];
  readonly exemptNamespaces: ReadonlySet<string>;
  readonly alwaysCloses: boolean;
  /** The guests that skip the source checks. */
  readonly anySource: readonly string[];
  /** The prefixes whose containers keep their addresses in calls to the fleet. */
  readonly routedPool: readonly string[];
}

/**
 * Reads the options for guests. Returns undefined if the agent can take none. Throws AgentError
 * `option-invalid`.
 */
export function readGuestOptions(values: AgentOptions): GuestOptions | undefined {
  const { guests, pods, nriSocket } = values;
  const routedPool = parseRoutedPool(values.routed);
  if (routedPool.length > 0 && (pods !== "off" || values.backend !== "nftables"))
    throw invalid("--routed needs --backend nftables, and cannot be combined with --pods");
  if (guests === "" && pods === "off") {
    if (values.guestNetworks !== "" || values.closeUnknown !== "auto")
      throw invalid("--guest-networks and --close-unknown need --guests or --pods");
    if (values.backend !== "nftables") {
      if (values.anySource !== "") throw invalid("--any-source needs --backend nftables");
      return undefined;
    }
    return {
      source: { kind: "containers" },
      networks: [],
      exemptNamespaces: new Set(),
      alwaysCloses: false,
      anySource: parseAnySource(values.anySource, false),
      routedPool,
    };
  }
  const flag = guests === "" ? "--pods" : "--guests";
  if (guests !== "" && pods !== "off") throw invalid("give only one of --guests and --pods");
  if (values.estate !== "") throw invalid(`${flag} cannot be combined with --estate`);
  if (values.backend !== "nftables") throw invalid(`${flag} needs --backend nftables`);
  const namespaces = values.exemptNamespaces.split(/[\s,]+/).filter(Boolean);
  const malformed = namespaces.find((name) => !NAMESPACE.test(name));
  if (malformed !== undefined) {
    throw invalid(`--exempt-namespaces: "${malformed}" is not the name of a namespace`);
  }
  const networks = parsePrefixes(values.guestNetworks);
  const anySource = parseAnySource(values.anySource, pods !== "off");
  if (pods === "auto" && !existsSync(nriSocket)) {
    throw invalid(
      `--pods auto found no NRI socket at ${nriSocket}: turn NRI on in the container runtime, or set --pods registry, with which new pods start open`,
    );
  }
  const podSource: GuestOptions["source"] =
    pods === "registry" ? { kind: "registry" } : { kind: "nri", socket: nriSocket };
  return {
    source: guests === "" ? podSource : { kind: "file", path: guests, stateDir: values.stateDir },
    networks,
    exemptNamespaces: new Set(namespaces),
    alwaysCloses: values.closeUnknown === "always",
    anySource,
    routedPool,
  };
}

/** True for the options of a Kubernetes node. */
export function takesPods({ source }: GuestOptions): boolean {
  return source.kind === "nri" || source.kind === "registry";
}

function invalid(message: string): AgentError {
  return new AgentError("option-invalid", message);
}
