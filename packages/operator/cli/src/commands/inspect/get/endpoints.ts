import { namesFile } from "@ringwall/agent";
import { OperatorError } from "@ringwall/basics";
import {
  calledAddresses,
  count,
  type EndpointView,
  endpointPortsText,
  endpointViews,
  type FleetSnapshot,
  listClusterServices,
  readFleet,
  unknownEndpoints,
} from "@ringwall/client";
import type { ClusterServiceSpec } from "@ringwall/policy";
import { Command } from "commander";
import { foldLine } from "../../../output/fold-line.ts";
import { type Out, verbatim } from "../../../output/out.ts";
import { type CommandContext, type Session, withSession } from "../../../session.ts";

/** `ringwall get endpoints`. */
export function getEndpointsCommand(context: CommandContext): Command {
  return new Command("endpoints")
    .summary("service endpoints with their health, and the reason")
    .description(
      "Lists which workload serves which service, with every port and its class, and why routes " +
        "avoid an endpoint.",
    )
    .argument("[services...]", "list only these service keys")
    .option(
      "--hosts",
      "print the names and virtual addresses of the called services as a hosts file, with entries for Compose's extra_hosts if containers call them",
    )
    .action((services: string[], options: { readonly hosts?: boolean }, command: Command) =>
      withSession(context, command, async (session) => {
        const operator = await session.operator();
        const fleet = await readFleet(operator);
        if (options.hosts === true) printHosts(session, fleet, services);
        else printEndpoints(session, fleet, await listClusterServices(operator), services);
      }),
    );
}

function printEndpoints(
  { out }: Session,
  fleet: FleetSnapshot,
  cluster: readonly ClusterServiceSpec[],
  services: readonly string[],
): void {
  const { registry } = fleet;
  const all = endpointViews(fleet, cluster);
  const isListed = (row: Pick<EndpointView, "service">) =>
    services.length === 0 || services.includes(row.service);
  const rows = all
    .filter(isListed)
    .sort((a, b) => (`${a.service} ${a.workload}` < `${b.service} ${b.workload}` ? -1 : 1));
  const listed = new Set(rows.map(({ workload }) => workload));
  // A workload whose annotations are invalid has no rows, so its services are not known.
  const isAsked = (problem: string) => services.some((name) => isStoredProblemOf(name, problem));
  const problems = registry.workloads.flatMap(({ id, rows: own, endpointProblem }) =>
    endpointProblem && (own.length === 0 || listed.has(id) || isAsked(endpointProblem))
      ? { workload: id, message: endpointProblem }
      : [],
  );
  const unknown = unknownEndpoints(cluster).filter(isListed);
  const problemLines = [
    ...problems.map(({ workload, message }) => `${workload}: ${message}`),
    ...unknown.map(({ message }) => message),
  ];
  const missing = services.filter((name) => !all.some(({ service }) => service === name));
  if (missing.length > 0) {
    throw new OperatorError("refused", `no workload serves ${missing.join(", ")}`, {
      lines: problemLines,
      hint: "`ringwall get endpoints` lists the services",
    });
  }
  const document = { revision: registry.revision, endpoints: rows, problems };
  out.result({ ...document, ...(unknown.length > 0 && { unknownSlices: unknown }) }, () => [
    ...table(
      out,
      rows,
      registry.refused.some(({ row }) => row !== undefined),
    ),
    ...[...reasonLines(rows), ...problemLines].flatMap((line) =>
      foldLine(out.paint.yellow(line), out.columns, 2),
    ),
    out.paint.dim(`${count(rows.length, "endpoint")}; * marks the main port`),
  ]);
}

/** A line names the service only if the reason is not that of all the workload's listed services. */
function reasonLines(rows: readonly EndpointView[]): Set<string> {
  const byWorkload = Map.groupBy(rows, ({ workload }) => workload);
  return new Set(
    rows.flatMap(({ workload, service, reason }) => {
      if (reason === "") return [];
      const isShared = byWorkload.get(workload)?.every((other) => other.reason === reason);
      return `${workload}${isShared ? "" : ` (${service})`}: ${reason}`;
    }),
  );
}

function table(out: Out, rows: readonly EndpointView[], hasRefused: boolean): string[] {
  const { green, yellow, red } = out.paint;
  return out.table(
    [
      { title: "SERVICE", cell: (row: EndpointView) => row.service },
      { title: "WORKLOAD", cell: (row) => row.workload },
      { title: "ADDRESSES", cell: (row) => row.addresses.join(" ") || "-", flexible: true },
      { title: "PORTS", cell: endpointPortsText, flexible: true },
      { title: "WEIGHT", cell: (row) => String(row.weight), align: "right" },
      {
        title: "HEALTH",
        cell: ({ health }) => (health === "healthy" ? green : yellow)(health || "-"),
      },
      ...(hasRefused ? [{ title: "REFUSED", cell: (row: EndpointView) => red(row.refused) }] : []),
    ],
    rows,
  );
}

function printHosts({ out }: Session, fleet: FleetSnapshot, services: readonly string[]): void {
  const { named, hasContainer } = calledAddresses(fleet, services);
  const hosts = namesFile(named, "The services that Ringwall's workloads call.");
  const lines = hosts.trimEnd().split("\n");
  const extraHosts = lines.slice(1).map((line) => line.replace(/^(\S+) (\S+)$/, "$2:$1"));
  out.result({ hosts, extraHosts }, () =>
    verbatim([...lines, ...(hasContainer ? composeLines(extraHosts) : [])].join("\n")),
  );
}

/** Docker writes a container's hosts file itself. As comments, these lines leave the output valid. */
function composeLines(extraHosts: readonly string[]): string[] {
  return [
    "",
    "# For a Compose service. With `docker run`, pass each entry to --add-host.",
    "#    extra_hosts:",
    ...extraHosts.map((entry) => `#      - "${entry}"`),
  ];
}

/** A workload's record stores its problem as `SERVICE: TEXT`, and has no field for the service. */
function isStoredProblemOf(service: string, endpointProblem: string): boolean {
  return endpointProblem.startsWith(`${service}: `);
}
