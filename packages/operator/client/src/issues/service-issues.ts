import { type ServerReport, type ServiceStatusResponse, serverProblemLines } from "@ringwall/wire";
import { createIssue, type StatusIssue } from "./status-issue.ts";

/** The services that a control plane cannot work without. */
export const NEEDED_SERVICES = [
  "version-keeper",
  "registrar",
  "renderer",
  "agent-gateway",
] as const;

/** Returns the needed services of which no instance is among `services`. */
export function findDownServices(services: readonly ServiceStatusResponse[]): string[] {
  return NEEDED_SERVICES.filter((name) => services.every(({ service }) => service !== name));
}

/** Returns one issue for each needed service that is down, and each instance that is not ready. */
export function serviceIssues(services: readonly ServiceStatusResponse[]): StatusIssue[] {
  return [
    ...findDownServices(services).map((name) =>
      createIssue("service", name, "no instance answers"),
    ),
    ...services
      .filter(({ ready }) => !ready)
      .map(({ service, instance, reason }) =>
        createIssue("service", `${service} ${instance}`, `not ready: ${reason}`),
      ),
  ];
}

/** Returns the faults of the NATS servers, and the parts of their check that were left out. */
export function serverIssues(report: ServerReport | undefined): StatusIssue[] {
  if (report === undefined) return [];
  return [
    ...serverProblemLines(report).map((line) => createIssue("server", "", line)),
    ...report.unchecked.map((part) => createIssue("server-unchecked", "", `not checked: ${part}`)),
  ];
}
