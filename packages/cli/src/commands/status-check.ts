import { listServices } from "@ringwall/client";
import { EXIT_CODES, ExitStatus } from "../errors.ts";
import { serviceProblems } from "../service-problems.ts";
import type { Session } from "../session.ts";

/** `ringwall status --check`. It asks only for readiness, so the monitor role can run it. */
export async function checkStatus(session: Session): Promise<void> {
  const services = await listServices(await session.operator());
  const problems = serviceProblems(services);
  const ok = problems.length === 0;
  session.out.result({ ok, problems }, () =>
    ok ? [`all ${services.length} service instances are ready`] : problems,
  );
  if (!ok) throw new ExitStatus(EXIT_CODES.refused);
}
