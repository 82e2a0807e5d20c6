import { abbreviateLines } from "@ringwall/basics";
import { findNearExpiries } from "@ringwall/bus/client";
import { findProblems, isCritical } from "@ringwall/problems";
import { EXIT_CODES, ExitStatus } from "../../../errors.ts";
import { foldLine } from "../../../output/fold-line.ts";
import { serverNotes, serversJson } from "../../../output/server-status.ts";
import { readContextExpiries } from "../../../problems/read-expiries.ts";
import { readHealthFacts } from "../../../problems/read-facts.ts";
import { problemSentence } from "../../../problems/service-problems.ts";
import type { Session } from "../../../session.ts";
import { survey } from "../../../survey.ts";

const MAX_LINES = 20;

/** `ringwall status --check`. It reads only what the monitor role may. */
export async function checkStatus(session: Session): Promise<void> {
  const { out } = session;
  const operator = await session.operator();
  const [found, expiries] = await Promise.all([survey(session), readContextExpiries(session)]);
  const all = findProblems({
    ...(await readHealthFacts(operator, found)),
    expiries: findNearExpiries(expiries, Date.now()),
  });
  const problems = all.filter(isCritical).map(problemSentence);
  const ok = problems.length === 0;
  const healthy = [
    `all ${found.services.length} service instances are ready`,
    "no critical problem was found",
  ];
  out.result({ ok, problems, ...serversJson(found) }, () =>
    [...serverNotes(found, all), ...(ok ? healthy : abbreviateLines(problems, MAX_LINES))].flatMap(
      (line) => foldLine(line, out.columns, 2),
    ),
  );
  if (!ok) throw new ExitStatus(EXIT_CODES.refused);
}
