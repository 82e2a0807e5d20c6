import { awaitSlowServices, type Bus, type ServiceSurvey } from "@ringwall/bus/client";
import { listServices, type Operator } from "@ringwall/client";
import { SERVICE_NAMES } from "@ringwall/keys";
import { callFailure } from "./bus-operator.ts";

/** Asks every service for its status, and waits only for instances that are connected. Throws OperatorError. */
export async function surveyServices(
  operator: Operator,
  bus: Bus | undefined,
): Promise<ServiceSurvey> {
  if (bus === undefined)
    return { services: await listServices(operator), unresponsive: [], hungInstances: [] };
  return awaitSlowServices(bus, SERVICE_NAMES).catch((error: unknown) => {
    throw callFailure("service.status", error);
  });
}
