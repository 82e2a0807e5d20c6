import { getServers } from "node:dns";
import { lookup } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { type FleetSnapshot, OperatorError } from "@ringwall/client";
import { matches } from "@ringwall/labels";
import { type EffectiveWorkload, rulesetCompiler } from "@ringwall/policy";
import { normalizeCidr } from "@ringwall/rendered";
import { Protocol, RuleAction, RuleDirection } from "@ringwall/wire";
import { findContext } from "../../connection/context.ts";
import type { Globals } from "../../globals.ts";

/** A slow resolver must not delay an emergency. */
const LOOKUP_TIMEOUT_MS = 2_000;

/** A service that agents need in order to receive the release of a quarantine. */
export interface Infrastructure {
  readonly name: "NATS" | "DNS";
  readonly port: number;
  /** The servers that this machine uses, as host prefixes. */
  readonly servers: readonly string[];
}

/** Returns NATS and DNS with the servers that this CLI uses. */
export async function findInfrastructure(globals: Globals): Promise<Infrastructure[]> {
  const resolved = await Promise.all(natsHosts(globals).filter(Boolean).map(resolve));
  return [
    { name: "NATS", port: 4222, servers: resolved.flat().map(normalizeCidr) },
    { name: "DNS", port: 53, servers: getServers().map(normalizeCidr) },
  ];
}

function natsHosts(globals: Globals): string[] {
  try {
    return findContext(globals)
      .url.split(",")
      .flatMap((text) => {
        const server = text.trim();
        const url = server.includes("://") ? server : `nats://${server}`;
        return URL.canParse(url) ? [new URL(url).hostname.replace(/^\[|\]$/g, "")] : [];
      });
  } catch (error) {
    // An embedding program may have connected without a context.
    if (error instanceof OperatorError) return [];
    throw error;
  }
}

async function resolve(host: string): Promise<string[]> {
  const found = await Promise.race([
    lookup(host, { all: true }).catch(() => []),
    sleep(LOOKUP_TIMEOUT_MS, [], { ref: false }),
  ]);
  return found.map(({ address }) => address);
}

/**
 * Describes which of the hosts seem to run NATS or DNS: this CLI uses one of their addresses, they
 * register the port, or a rule opens exactly that port on them.
 */
export function infrastructureLines(
  { configuration }: Pick<FleetSnapshot, "configuration">,
  hosts: readonly EffectiveWorkload[],
  infrastructure: readonly Infrastructure[],
): string[] {
  const compiler = rulesetCompiler(configuration);
  return hosts.flatMap(({ workload: { id, addresses, rows }, labels }) => {
    const opened = configuration.rulesets
      .filter(({ scope }) => matches(scope, labels))
      .flatMap((ruleset) => compiler.compile(ruleset))
      .filter(
        ({ direction, action, protocol }) =>
          direction === RuleDirection.INBOUND &&
          action === RuleAction.ALLOW &&
          (protocol === Protocol.TCP || protocol === Protocol.UDP),
      );
    return infrastructure.flatMap(({ name, port, servers }) => {
      const address = addresses.find((each) => servers.includes(normalizeCidr(each)));
      if (address !== undefined) return [`${id} is your ${name} server ${address}`];
      const serves =
        rows.some((row) => row.port === port || row.ports.includes(port)) ||
        opened.some(({ ports }) => ports.some(({ start, end }) => start === port && end === port));
      return serves ? [`${id} serves port ${port} (${name})`] : [];
    });
  });
}
