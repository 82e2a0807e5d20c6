import { OperatorError } from "@ringwall/basics";
import { enumName, unwrapResponse } from "@ringwall/client";
import { presenceName } from "@ringwall/policy";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import { type ClassVotes, PortClass, type ServicePort, type ServiceView } from "@ringwall/wire";
import { Command } from "commander";
import { type CommandContext, type Session, withSession } from "../../../session.ts";

/** `ringwall get ports`. */
export function getPortsCommand(context: CommandContext): Command {
  return new Command("ports")
    .summary("the ports, endpoints and callers of one routed service")
    .description(
      "Shows the class of each port with the votes of its endpoints, the endpoints with weight and " +
        "health, and the workloads that declare it as an outbound.",
    )
    .argument("<key>", "service key, <namespace>/<service>")
    .action((key: string, _options: unknown, command: Command) =>
      withSession(context, command, (session) =>
        getPorts(session, key).catch((error: unknown) => explainName(key, error)),
      ),
    );
}

async function getPorts(session: Session, key: string): Promise<void> {
  const operator = await session.operator();
  const { revision, service } = unwrapResponse(
    "service.get",
    await operator.call("service.get", {
      service: key,
    }),
  );
  if (service === undefined)
    throw new OperatorError("refused", `the control plane returned no data for ${key}`);
  session.out.result({ revision, ...serviceJson(service) }, () => serviceLines(session, service));
}

/** A name without a namespace is probably that of a Service document. */
function explainName(key: string, error: unknown): never {
  const isRefusal =
    error instanceof OperatorError && ["refused", "invalid", "usage"].includes(error.code);
  if (key.includes("/") || !isRefusal) throw error;
  const hint = `for a Service document: ringwall get services ${quoteShellWord(key)}`;
  throw new OperatorError(error.code, error.message, { ...error.details, hint });
}

function serviceJson(service: ServiceView) {
  return {
    service: service.service,
    ports: service.ports.map((port) => ({
      port: port.port,
      elected: className(port.elected),
      votes: port.votes.map((vote) => ({
        class: className(vote.portClass),
        votes: vote.votes,
        workloads: vote.workloads,
      })),
    })),
    endpoints: service.endpoints.map((endpoint) => ({
      workload: endpoint.workload,
      addresses: endpoint.addresses,
      port: endpoint.port,
      ports: endpoint.ports,
      weight: endpoint.weight,
      presence: presenceName(endpoint.presence),
      metadata: endpoint.metadata,
    })),
    callers: service.callers,
    refused: service.refused.map(({ workload, reason }) => ({ workload, reason })),
  };
}

function serviceLines({ out }: Session, service: ServiceView): string[] {
  return [
    ...service.ports.flatMap((port) => portLines(port, out.paint.yellow)),
    ...out.table(
      [
        { title: "WORKLOAD", cell: (row: ServiceView["endpoints"][number]) => row.workload },
        { title: "ADDRESSES", cell: (row) => row.addresses.join(" ") || "-", flexible: true },
        { title: "PORT", cell: (row) => String(row.port), align: "right" },
        { title: "WEIGHT", cell: (row) => String(row.weight), align: "right" },
        { title: "PRESENCE", cell: (row) => presenceName(row.presence) },
      ],
      service.endpoints,
    ),
    ...service.refused.map(({ workload, reason }) =>
      out.paint.red(`not used: row of ${workload}: ${reason}`),
    ),
    out.paint.dim(`callers: ${service.callers.join(" ") || "none"}`),
  ];
}

/** Formats a port's elected protocol class, followed by the classes that lost the vote. */
function portLines(port: ServicePort, paint: (text: string) => string): string[] {
  const won = port.votes.find(({ portClass }) => portClass === port.elected)?.votes ?? 0;
  const lost = port.votes.filter(({ portClass }) => portClass !== port.elected);
  return [
    `port ${port.port}  ${className(port.elected)}  ${won} votes`,
    ...lost.map((vote) => paint(`  lost: ${losingVoteText(vote)}`)),
  ];
}

function losingVoteText({ portClass, votes, workloads }: ClassVotes): string {
  const more = votes > workloads.length ? " …" : "";
  return `${className(portClass)} with ${votes} votes: ${workloads.join(" ")}${more}`;
}

function className(portClass: PortClass): string {
  return enumName(PortClass, portClass).toLowerCase();
}
