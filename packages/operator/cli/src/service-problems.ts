import { SLOW_SERVICE_WAIT_MS } from "@ringwall/bus/client";
import { findDownServices } from "@ringwall/client";
import type { ServiceStatusResponse } from "@ringwall/wire";

/** Describes a service that has a connection to NATS, but did not answer. */
export const UNRESPONSIVE = `connected, but no instance answers within ${SLOW_SERVICE_WAIT_MS / 1000} s`;

/** Returns one line for each required service that is down and each instance that is not ready. */
export function serviceProblems(
  services: readonly ServiceStatusResponse[],
  unresponsive: readonly string[] = [],
): string[] {
  return [
    ...findDownServices(services).map((name) =>
      unresponsive.includes(name)
        ? `${name} is ${UNRESPONSIVE}`
        : `${name} is down: no instance answers`,
    ),
    ...services
      .filter(({ ready }) => !ready)
      .map(({ service, instance, reason }) => `${service} ${instance} is not ready: ${reason}`),
  ];
}
