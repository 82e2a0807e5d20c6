/** The comment for a pull request. It begins with everything that will stop the apply. */

import type { OperatorError } from "@ringwall/basics";
import type { PlanResult } from "@ringwall/changes";
import { uncheckedText } from "@ringwall/changes";
import {
  type ConnectionEffect,
  type FlowImpact,
  type ModeEffect,
  modeLines,
} from "@ringwall/client";
import { fileText } from "@ringwall/policy/paths";
import { connectionParts } from "../output/connections.ts";
import { findingLines } from "../output/findings.ts";
import { type MarkdownPart, markdownLines } from "../output/markdown.ts";
import { verdictLines } from "../output/observed-flows.ts";
import { openConnectionLines } from "../output/open-connections.ts";
import { PLAIN } from "../output/paint.ts";
import { countsText, driftLines } from "./plan-view.ts";
import { noteLines } from "./planned-view.ts";

/** A plan and what it would do. */
export interface CommentInput {
  readonly planned: PlanResult;
  readonly modes: ModeEffect;
  readonly flows: ConnectionEffect | undefined;
  readonly seen: FlowImpact | undefined;
  readonly refusals: readonly OperatorError[];
  /** The conditions of `--fail-on` that the change meets. */
  readonly failed: readonly string[];
}

/** Formats a plan as Markdown. */
export function planComment({
  planned,
  modes,
  flows,
  seen,
  refusals,
  failed,
}: CommentInput): string[] {
  const { repo, plan, lastApply, unchecked } = planned;
  const { gateway, environment } = repo.target;
  const drifted = new Set(plan.drift.map(({ key }) => key));
  const files = plan.entries
    .filter(({ status }) => status !== "same")
    .map(({ status, key }) => `${status} ${fileText(key)}${drifted.has(key) ? " (drift)" : ""}`);
  const notes = [...(unchecked ? [uncheckedText(unchecked)] : []), ...noteLines(planned, PLAIN)];
  const [driftTitle = "", ...drift] = driftLines(plan, lastApply, PLAIN);
  const parts = [
    { title: "Fails the check", lines: failed.map((what) => `--fail-on ${what}`) },
    ...refusals.map((each) => errorPart("Stops the apply", each)),
    { title: `Drift, ${driftTitle}`, lines: drift.map((line) => line.trim()) },
    ...(seen === undefined ? [] : [{ title: "Seen", lines: verdictLines(seen, PLAIN) }]),
    ...(flows === undefined ? [] : connectionParts(flows, seen)),
    { title: "Open connections", lines: openConnectionLines(flows) },
    { title: "Modes", lines: modeLines(modes) },
    { title: "Notes", lines: notes.map((line) => line.trim()) },
    { title: countsText(plan), lines: files },
  ].filter(({ lines }, at, all) => lines.length > 0 || at === all.length - 1);
  const digest = `plan \`${plan.planSha256}\``;
  return [...markdownLines(`ringwall plan: ${gateway} for ${environment}`, parts), "", digest];
}

/** Formats the reason why there is no plan as Markdown. */
export function errorComment(error: OperatorError): string[] {
  return markdownLines("ringwall plan failed", [errorPart("Error", error)]);
}

function errorPart(title: string, { message, details }: OperatorError): MarkdownPart {
  const { lines = [], findings = [], hint } = details;
  return {
    title: `${title}: ${details.reason ?? message}`,
    lines: [
      ...lines.map(fileText),
      ...findingLines(findings, PLAIN),
      ...(hint === undefined ? [] : [hint]),
    ],
  };
}
