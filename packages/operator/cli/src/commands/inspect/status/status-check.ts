import { serverProblemLines } from "@ringwall/wire";
import { EXIT_CODES, ExitStatus } from "../../../errors.ts";
import { foldLine } from "../../../output/fold-line.ts";
import { serverLines, serversJson } from "../../../output/server-status.ts";
import { serviceProblems } from "../../../service-problems.ts";
import type { Session } from "../../../session.ts";
import { survey } from "../../../survey.ts";

/** `ringwall status --check`. It needs only the services' status, so the monitor role can run it. */
export async function checkStatus(session: Session): Promise<void> {
  const { out } = session;
  const found = await survey(session);
  const { services, unresponsive, servers } = found;
  const ofServices = serviceProblems(services, unresponsive);
  const problems = [...(servers ? serverProblemLines(servers) : []), ...ofServices];
  const ok = problems.length === 0;
  out.result({ ok, problems, ...serversJson(found) }, () => [
    ...serverLines(out, found).flatMap((line) => foldLine(line, out.columns, 2)),
    ...(ofServices.length === 0
      ? [`all ${services.length} service instances are ready`]
      : ofServices),
  ]);
  if (!ok) throw new ExitStatus(EXIT_CODES.refused);
}
