import {
  type Bus,
  type Inspection,
  inspectServers,
  isClustered,
  isDenied,
  type ServiceSurvey,
} from "@ringwall/bus/client";
import { latestServerReport } from "@ringwall/client";
import type { ServerReport } from "@ringwall/wire";
import { surveyServices } from "./connection/survey-services.ts";
import type { Session } from "./session.ts";

/** The services and the NATS servers, as `status` shows them. */
export interface Survey extends ServiceSurvey {
  readonly isClustered: boolean;
  /** Undefined for a single server, and for a cluster that could not be checked. */
  readonly servers: ServerReport | undefined;
}

/** Checks the servers from this machine. Returns undefined if the role may not. */
export function inspectIfAllowed(bus: Bus, signal: AbortSignal): Promise<Inspection | undefined> {
  return inspectServers(bus, { signal }).catch((error: unknown) => {
    if (isDenied(error)) return undefined;
    throw error;
  });
}

/** Surveys the services. Checks a cluster's servers itself only if no version-keeper has. */
export async function survey(session: Session): Promise<Survey> {
  const operator = await session.operator();
  const bus = session.bus();
  const hasCluster = bus !== undefined && isClustered(bus.nc);
  const found = await surveyServices(operator, bus);
  const servers = hasCluster
    ? (latestServerReport(found.services) ??
      (await inspectIfAllowed(bus, session.interrupted))?.report)
    : undefined;
  return { ...found, isClustered: hasCluster, servers };
}
