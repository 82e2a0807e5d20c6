/** Presents a repo's plan together with its target and its drift. */

import type { PlanResult } from "@ringwall/changes";
import {
  findRedundantOverlays,
  foreignLines,
  hiddenChanges,
  uncoveredFiles,
  warningsWithShadowed,
} from "@ringwall/changes";
import { count, formatIdList } from "@ringwall/client";
import { fileText } from "@ringwall/policy/paths";
import type { Line, Out } from "../output/out.ts";
import type { Paint } from "../output/paint.ts";
import { driftLines, planJson, planLines, scopeLines, summaryLine } from "./plan-view.ts";

/** Converts a plan, with its target and scope, to the `--json` form. */
export function plannedToJson(planned: PlanResult, options: { readonly diff?: boolean }) {
  const { repo, reading, plan, scope, ownedOutOfScope, handOvers, moved, quarantined } = planned;
  return {
    gateway: repo.target.gateway,
    environment: repo.target.environment,
    profile: repo.profile.name,
    live: reading.name,
    renderSha256: repo.rendered.renderSha256,
    ...planJson(repo.profile, plan, options),
    notInScope: scope.notInScope,
    excludedProviders: scope.excludedProviders,
    ownedOutOfScope,
    undone: planned.undone,
    ...(reading.config && {
      hidden: hiddenChanges(planned),
      redundant: findRedundantOverlays(repo.rendered.layers),
      moved,
      handedOver: handOvers.released,
      takenOver: handOvers.taken,
      quarantined,
    }),
    warnings: warningsWithShadowed(repo),
  };
}

/** Formats a plan, with its target, drift and scope, for the terminal. */
export function formatPlanned(
  planned: PlanResult,
  out: Out,
  options: { readonly diff?: boolean },
): Line[] {
  const { repo, reading, plan, scope, lastApply, moved } = planned;
  const { gateway, environment } = repo.target;
  return [
    out.paint.bold(`${gateway} for ${environment}, live is ${reading.name}`),
    ...planLines(repo.profile, plan, out, { ...options, moved }),
    ...driftLines(plan, lastApply, out.paint),
    ...scopeLines(scope.notInScope, scope.excludedProviders, out.paint, reading.unread),
    ...noteLines(planned, out.paint),
    summaryLine(plan, options),
  ];
}

/** Names what an apply leaves as it is, although the plan's list may suggest otherwise. */
export function noteLines(planned: PlanResult, paint: Paint): string[] {
  const { repo, ledger, ownedOutOfScope, quarantined } = planned;
  const { taken, released, formerName } = planned.handOvers;
  const { gateway, environment } = repo.target;
  const list = (title: string, lines: readonly string[]) =>
    lines.length === 0
      ? []
      : [paint.yellow(title), ...lines.map((line) => `    ${fileText(line)}`)];
  const hidden = hiddenChanges(planned);
  const owned = ownedOutOfScope.length;
  return [
    ...(ledger === undefined || ledger.gateway === gateway
      ? []
      : [`the repo ${ledger.gateway} is now called ${gateway}`]),
    ...list(
      `no effect in ${environment}, because an overlay hides ${count(hidden.length, "change")}`,
      hidden,
    ),
    ...list("in effect once its overlay is deleted", uncoveredFiles(planned)),
    ...list(
      "overlays that can go, because the base says the same",
      findRedundantOverlays(repo.rendered.layers),
    ),
    ...list("taken over from another owner", foreignLines(taken)),
    ...list("left out, so no longer this repo's", released),
    ...(formerName === undefined
      ? []
      : [`this checkout was applied as the repo ${formerName}, which keeps its documents`]),
    ...(quarantined.length === 0 ? [] : [`stays in quarantine: ${formatIdList(quarantined)}`]),
    ...(owned === 0
      ? []
      : [
          `${owned} previously applied files are kept: their resource type or tag provider is not managed`,
        ]),
  ];
}
