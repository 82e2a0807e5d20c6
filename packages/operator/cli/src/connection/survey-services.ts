import { awaitSlowServices, type Bus, type ServiceSurvey } from "@ringwall/bus/client";
import { listServices, type Operator } from "@ringwall/client";
import { SERVICE_NAMES } from "@ringwall/keys";

/** Asks every service for its status, and gives a slow one more time. */
export async function surveyServices(
  operator: Operator,
  bus: Bus | undefined,
): Promise<ServiceSurvey> {
  const services = await listServices(operator);
  return bus ? awaitSlowServices(bus, services, SERVICE_NAMES) : { services, unresponsive: [] };
}
