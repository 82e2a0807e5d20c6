import { abbreviateLines } from "@ringwall/basics";
import { workloadFacts } from "@ringwall/client";
import { type Facts, findProblems } from "@ringwall/problems";
import { EXIT_CODES, ExitStatus } from "../../../errors.ts";
import { foldLine } from "../../../output/fold-line.ts";
import { serverNotes, serversJson } from "../../../output/server-status.ts";
import { readSuspectStatuses, surveyFacts } from "../../../problems/read-facts.ts";
import { problemSentence } from "../../../problems/service-problems.ts";
import type { Session } from "../../../session.ts";
import { type Survey, survey } from "../../../survey.ts";

const MAX_LINES = 20;

/** `ringwall status --check`. It reads only what the monitor role may. */
export async function checkStatus(session: Session): Promise<void> {
  const { out } = session;
  const found = await survey(session);
  const all = findProblems({ ...surveyFacts(found), ...(await readWorkloadFacts(session, found)) });
  const problems = all.filter(({ type }) => type.failsCheck).map(problemSentence);
  const ok = problems.length === 0;
  const unchecked = all.filter(({ name }) => name === "server-unchecked").map(problemSentence);
  const healthy = [
    `all ${found.services.length} service instances are ready`,
    "no enforced host has lost its agent, and no agent reports a fault",
  ];
  out.result({ ok, problems, ...serversJson(found) }, () =>
    [
      ...serverNotes(found, all),
      ...unchecked,
      ...(ok ? healthy : abbreviateLines(problems, MAX_LINES)),
    ].flatMap((line) => foldLine(line, out.columns, 2)),
  );
  if (!ok) throw new ExitStatus(EXIT_CODES.refused);
}

/** Without a ready gateway the hosts are unknown, and the check fails for that gateway. */
async function readWorkloadFacts(session: Session, { services }: Survey): Promise<Facts> {
  if (!services.some(({ service, ready }) => service === "agent-gateway" && ready)) return {};
  // Only the registry tells which of the workloads that are behind are enforced.
  const { behind: _, ...facts } = workloadFacts(
    await readSuspectStatuses(await session.operator()),
  );
  return facts;
}
