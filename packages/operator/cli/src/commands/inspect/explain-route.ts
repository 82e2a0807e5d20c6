import { abbreviateList } from "@ringwall/basics";
import {
  alikePorts,
  count,
  ENDPOINT_STATE_TEXTS,
  failoverNotes,
  hostOf,
  percentText,
  portText,
  type RouteView,
  rankText,
  readFleet,
  readFleetModel,
  routeView,
} from "@ringwall/client";
import {
  backendText,
  type Route,
  type RouteVerdict,
  routeName,
  routeObjects,
  routeTitle,
  type SplitShare,
} from "@ringwall/routes";
import { Command } from "commander";
import { readWorkloadName } from "../../input/workload-name.ts";
import { descriptionLines } from "../../output/descriptions.ts";
import { foldLine } from "../../output/fold-line.ts";
import type { Out } from "../../output/out.ts";
import { titledList } from "../../output/titled-list.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";

const ENDPOINTS_SHOWN = 10;
/** The first line has long names, so it is folded in a pipe too. */
const HEADING_COLUMNS = 80;

/** `ringwall explain route`. */
export function explainRouteCommand(context: CommandContext): Command {
  return new Command("route")
    .summary("rank the candidate routes for an outbound service")
    .description(
      "Ranks the routes for an outbound service of a workload, and shows each endpoint's share of the calls.",
    )
    .argument("<dataplane>", "source workload", readWorkloadName)
    .argument("<service>", "destination service, <namespace>/<service>")
    .action((dataplane: string, service: string, _options: unknown, command: Command) =>
      withSession(context, command, (session) => explain(session, dataplane, service)),
    );
}

async function explain(session: Session, id: string, service: string): Promise<void> {
  const { out } = session;
  const { paint } = out;
  const operator = await session.operator();
  const estate = await readFleet(operator);
  const model = await readFleetModel(operator, estate.registry.workloads);
  const view = routeView(estate, model, id, service);
  const { outbounds, isDeclared, selected, shares, verdicts, excluded, state, warnings } = view;
  const description = estate.configuration.routes.find(
    (route) => selected !== undefined && routeName(route) === routeName(selected),
  )?.description;
  const host = hostOf(estate.records.get(id));
  const document = {
    workload: id,
    ...(host !== "" && { host }),
    service,
    declared: isDeclared,
    ...(view.isLeftToKubeProxy && { kubeProxy: true }),
    selected: selected === undefined ? null : routeJson(selected, shares),
    ...(description !== undefined && { description }),
    served: state !== "empty",
    state,
    ports: view.ports,
    ...(view.standby.length > 0 && { standby: view.standby.map(standbyJson) }),
    ...(view.refusedPorts.length > 0 && { refusedPorts: view.refusedPorts }),
    ...(view.fallbackPorts.length > 0 && { fallbackPorts: view.fallbackPorts }),
    ...(view.clusterIps.length > 0 && { clusterIPs: view.clusterIps }),
    excluded,
    warnings,
    candidates: verdicts.map(({ route, outcome, rank, reason }) => ({
      route: routeName(route),
      ...(route.followed && { objects: routeObjects(route) }),
      outcome,
      ...(rank === undefined ? {} : { rank }),
      reason,
    })),
  };
  out.result(document, () => {
    const lines = [
      ...foldLine(
        view.isLeftToKubeProxy
          ? `no route applies, so ${paint.bold("kube-proxy")} decides where the calls of ${paint.bold(id)} to ${service} go`
          : `${paint.bold(id)} reaches ${service} by ${routeText(view, service, out)}`,
        Math.min(out.columns, HEADING_COLUMNS),
        2,
      ),
      ...backendLines(view, out),
      ...(selected === undefined ? [] : descriptionLines([[routeName(selected), description]])),
      ...portLines(view, out),
      ...[...fallbackTexts(view), ...failoverNotes(view)].flatMap((text) =>
        foldLine(`  ${text}`, out.columns, 2),
      ),
      ...(view.clusterIps.length === 0
        ? []
        : foldLine(`  instead of kube-proxy at ${view.clusterIps.join(", ")}`, out.columns, 2)),
      ...((selected?.followed || view.isLeftToKubeProxy) && outbounds.includes(service)
        ? ["  calls to its name in ringwall.internal keep the implicit route"]
        : []),
    ];
    for (const [reason, found] of Map.groupBy(excluded, (each) => each.reason)) {
      const names = found.map(({ workload, address }) => `${workload} ${address}`);
      lines.push(...titledList(`left out, ${ENDPOINT_STATE_TEXTS[reason]}`, names));
    }
    lines.push(
      ...warnings.flatMap(({ message }) => foldLine(paint.yellow(message), out.columns, 2)),
    );
    if (!isDeclared && !view.isLeftToKubeProxy) {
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
          { title: "ROUTE", cell: (verdict: RouteVerdict) => routeTitle(verdict.route) },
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

function routeText(
  { selected, shares, isUniform, state }: RouteView,
  service: string,
  { paint }: Out,
): string {
  if (selected === undefined)
    return `the ${paint.bold("implicit")} route${state === "empty" ? "" : `: all of ${service}`}`;
  if (selected.followed) return `the ${paint.bold("cluster's")} routes`;
  const name = paint.bold(routeName(selected));
  return isUniform ? `${name}: ${splitText(shares)}` : `${name}, with shares that differ by port`;
}

/** Names the object that decides each port of a followed route, and lists its backends. */
function backendLines({ selected, shares, ports }: RouteView, { columns }: Out): string[] {
  const taken = new Set(ports.map(portText));
  const own = selected?.followed ? shares.filter(({ port }) => taken.has(port?.dialled ?? "")) : [];
  return [...Map.groupBy(own, ({ port }) => `${port?.dialled} by ${port?.object}`)]
    .flatMap(([title, backends]) => [
      `  ${title}:`,
      ...backends.map((each) => {
        const found = each.endpoints === 0 ? "refused" : count(each.endpoints, "endpoint");
        return `    ${percentText(each.share)} ${backendText(each)} (${found})`;
      }),
    ])
    .flatMap((line) => foldLine(line, columns, 2));
}

/** Lists each workload's share of the calls, with one entry for the ports that are alike. */
function portLines({ ports }: RouteView, { paint, columns }: Out): string[] {
  return alikePorts(ports).flatMap(({ title, endpoints }) => {
    const texts = endpoints
      .slice(0, ENDPOINTS_SHOWN)
      .map(
        ({ workload, percent, denied }) =>
          `${workload} ${percent}${denied ? paint.red(" (denied)") : ""}`,
      );
    return foldLine(
      `  ${title}: ${abbreviateList(texts, texts.length, endpoints.length)}`,
      columns,
      2,
    );
  });
}

/** Formats each weighted split's effective traffic share. A split without endpoints gets 0 %. */
function splitText(shares: readonly SplitShare[]): string {
  return shares
    .filter(({ level }) => level === undefined)
    .map(({ key, share, endpoints, weight }) => {
      const found =
        endpoints === 0 ? `no endpoint, weight ${weight}` : count(endpoints, "endpoint");
      return `${percentText(share)} ${key} (${found})`;
    })
    .join(", ");
}

function fallbackTexts({ shares, isUniform }: RouteView): string[] {
  return shares.flatMap(({ level, key, share, endpoints }) => {
    const found = endpoints === 0 ? "no endpoint" : count(endpoints, "endpoint");
    const percent = isUniform ? `${percentText(share)} ` : "";
    return level === undefined ? [] : `fallback ${level}: ${percent}${key} (${found})`;
  });
}

function routeJson(route: Route, shares: readonly SplitShare[]) {
  return {
    route: routeName(route),
    ...(route.followed && { objects: routeObjects(route) }),
    split: shares.map(({ tags, weight, endpoints, share, level, port }) => ({
      tags,
      weight,
      endpoints,
      share,
      ...(level !== undefined && { fallback: true }),
      ...(port && { port }),
    })),
    ...(route.refuseFailing && { refuseFailing: true }),
    ...(route.resetConnections && { resetConnections: true }),
    ...(route.singleEndpoint && { singleEndpoint: true }),
  };
}

function standbyJson({ family, protocol, servicePort, endpoints }: RouteView["standby"][number]) {
  return { family, protocol, servicePort, endpoints: endpoints.map(({ share: _, ...own }) => own) };
}
