import { hostOf } from "@ringwall/analysis";
import { count, rankText, readFleet, routeView } from "@ringwall/client";
import { type EndpointExclusion, groupBy } from "@ringwall/policy";
import { type Route, type RouteVerdict, routeName, type SplitShare } from "@ringwall/routes";
import { Command } from "commander";
import { readWorkloadName } from "../input/workload-name.ts";
import { descriptionLines } from "../output/descriptions.ts";
import { titledList } from "../output/titled-list.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";

const EXCLUSIONS: Readonly<Record<EndpointExclusion, string>> = {
  quarantined: "quarantined",
  "host-quarantined": "on a quarantined host",
  "address-quarantined": "at an address that a quarantine denies",
  "container-bridge": "on a container bridge",
};

/** `ringwall explain route`. */
export function explainRouteCommand(context: CommandContext): Command {
  return new Command("route")
    .summary("rank the candidate routes for an outbound service")
    .description("Ranks the routes for an outbound service of a workload, and explains the choice.")
    .argument("<dataplane>", "source workload", readWorkloadName)
    .argument("<service>", "destination service, <namespace>/<service>")
    .action((dataplane: string, service: string, _options: unknown, command: Command) =>
      withSession(context, command, (session) => explain(session, dataplane, service)),
    );
}

async function explain(session: Session, id: string, service: string): Promise<void> {
  const { out } = session;
  const { paint } = out;
  const estate = await readFleet(await session.operator());
  const view = routeView(estate, id, service);
  const { outbounds, isDeclared, selected, shares, verdicts, excluded, isServed } = view;
  const description = estate.configuration.routes.find(
    (route) => selected !== undefined && routeName(route) === routeName(selected),
  )?.description;
  const host = hostOf(estate.records.get(id));
  const document = {
    workload: id,
    ...(host !== "" && { host }),
    service,
    declared: isDeclared,
    selected: selected === undefined ? null : routeJson(selected, shares),
    ...(description !== undefined && { description }),
    served: isServed,
    excluded,
    candidates: verdicts.map(({ route, outcome, rank, reason }) => ({
      route: routeName(route),
      outcome,
      ...(rank === undefined ? {} : { rank }),
      reason,
    })),
  };
  out.result(document, () => {
    const lines = [
      selected === undefined
        ? `${paint.bold(id)} reaches ${service} by the ${paint.bold("implicit")} route: all of ${service}`
        : `${paint.bold(id)} reaches ${service} by ${paint.bold(routeName(selected))}: ${splitText(shares)}`,
      ...(selected === undefined ? [] : descriptionLines([[routeName(selected), description]])),
    ];
    for (const [reason, found] of groupBy(excluded, (each) => each.reason)) {
      const names = found.map(({ workload, address }) => `${workload} ${address}`);
      lines.push(...titledList(`left out, ${EXCLUSIONS[reason]}`, names));
    }
    if (!isServed) lines.push(paint.yellow("the route has no endpoint, so calls fail"));
    if (host !== "") lines.push(paint.yellow(`${id} is a guest, and guests get no routes`));
    if (!isDeclared) {
      lines.push(
        paint.yellow(
          `${service} is not among its outbound services, so nothing is rendered for it ` +
            `(${outbounds.join(", ") || "it declares none"})`,
        ),
      );
    }
    if (verdicts.length === 0) return lines;
    return [
      ...lines,
      "",
      ...out.table(
        [
          { title: "ROUTE", cell: (verdict: RouteVerdict) => routeName(verdict.route) },
          { title: "RANK", cell: rankText },
          {
            title: "OUTCOME",
            cell: ({ outcome }) =>
              outcome === "selected" ? paint.green(outcome) : paint.dim(outcome),
          },
          { title: "WHY", cell: ({ reason }) => reason, flexible: true, whole: true },
        ],
        verdicts,
      ),
    ];
  });
}

/** Formats each split's effective traffic share. A split without endpoints gets 0 %. */
function splitText(shares: readonly SplitShare[]): string {
  return shares
    .map(({ key, share, endpoints, weight }) => {
      const found =
        endpoints === 0 ? `no endpoint, weight ${weight}` : count(endpoints, "endpoint");
      return `${Math.round(share * 100)} % ${key} (${found})`;
    })
    .join(", ");
}

function routeJson(route: Route, shares: readonly SplitShare[]) {
  return {
    route: routeName(route),
    split: shares.map(({ tags, weight, endpoints, share }) => ({ tags, weight, endpoints, share })),
  };
}
