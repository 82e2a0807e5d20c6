import {
  GuestFileStore,
  namesFile,
  outboundName,
  type RouteShare,
  routeShares,
} from "@ringwall/agent";
import { count } from "@ringwall/client";
import { isFollowedRoute, nodeRoutes, ownRoutes, withNodeRoutes } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { Command } from "commander";
import { type Out, verbatim } from "../../../output/out.ts";
import { type CommandContext, type Session, withSession } from "../../../session.ts";
import { addLocalOptions, type LocalOptions, loadStoredPolicy } from "./local.ts";

interface RoutesOptions extends LocalOptions {
  readonly hosts?: boolean;
}

/** Some pods of this node, and the shares of their followed routes. */
interface PodShares {
  readonly pods: readonly string[];
  readonly shares: readonly RouteShare[];
}

/** `ringwall agent routes`. */
export function agentRoutesCommand(context: CommandContext): Command {
  const command = new Command("routes")
    .summary("show where new connections to outbound services go")
    .option("--hosts", "print names and virtual addresses as a hosts file");
  return addLocalOptions(command).action((options: RoutesOptions, invoked: Command) =>
    withSession(context, invoked, (session) => routes(session, options)),
  );
}

async function routes({ out }: Session, options: RoutesOptions): Promise<void> {
  const { policy, workload } = await loadStoredPolicy(options);
  if (options.hosts === true) {
    const text = namesFile(policy.outboundRoutes);
    out.result({ hosts: text }, () => verbatim(text));
    return;
  }
  const parts = routeShares(ownRoutes(policy));
  const ofPods = await podShares(workload, policy, options.stateDir);
  out.result(
    [
      ...parts.map((part) => ({ ...part, name: outboundName(part.outbound) })),
      ...ofPods.flatMap(({ pods, shares }) => shares.map((part) => ({ ...part, pods }))),
    ],
    () => [
      ...(parts.length === 0 ? ["no outbound service has a route"] : shareTable(out, parts)),
      ...ofPods.flatMap(({ pods, shares }) => [
        "",
        `the cluster's routes for ${count(pods.length, "pod")}, such as ${pods[0]}:`,
        ...shareTable(out, shares),
      ]),
    ],
  );
}

/** Returns the shares of the stored pods' followed routes. Pods with equal ones are listed together. */
async function podShares(
  host: string,
  hostPolicy: WorkloadPolicy,
  stateDir: string,
): Promise<PodShares[]> {
  const { latest } = await new GuestFileStore(host, stateDir).load();
  const groups = new Map<string, PodShares>();
  const onNode = nodeRoutes(hostPolicy);
  for (const guests of Map.groupBy(
    [...latest.guests.values()],
    ({ body }) => body.digest,
  ).values()) {
    const policy = guests[0] && withNodeRoutes(guests[0].body.policy, onNode);
    const followed = (policy?.outboundRoutes ?? []).filter(isFollowedRoute);
    const shares = routeShares(
      followed.map((route) => ({ ...route, virtualAddressV4: "", virtualAddressV6: "" })),
    );
    if (shares.length === 0) continue;
    const key = JSON.stringify(shares);
    const pods = [...(groups.get(key)?.pods ?? []), ...guests.map((guest) => guest.workload)];
    groups.set(key, { pods: pods.sort(), shares });
  }
  return [...groups.values()];
}

function shareTable(out: Out, parts: readonly RouteShare[]): string[] {
  return out.table<RouteShare>(
    [
      { title: "SERVICE", cell: ({ outbound }) => outbound },
      { title: "ADDRESS", cell: ({ virtualAddress }) => virtualAddress },
      { title: "PORT", cell: ({ servicePort }) => servicePort },
      { title: "SHARE", cell: ({ share }) => `${(share * 100).toFixed(1)} %`, align: "right" },
      { title: "SPLIT", cell: ({ split }) => split, flexible: true },
      {
        title: "ENDPOINTS",
        cell: ({ endpoints }) => endpoints.join(" ") || "refused",
        flexible: true,
      },
    ],
    parts,
  );
}
