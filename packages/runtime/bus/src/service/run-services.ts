import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { startHealth } from "./health.ts";
import type { ServiceOptions } from "./options.ts";
import type { OwnOptions } from "./own-options.ts";
import { fail, runProcess, type ServiceMain, untilStopped } from "./run-service.ts";
import { type RunningService, startService } from "./service.ts";
import type { ServiceDefinition } from "./service-definition.ts";
import { SharedHealth } from "./shared-health.ts";

const RESTART_DELAY_MS = 1000;

/** A service that shares its process with others. */
export interface ServicePart {
  readonly service: string;
  readonly own: OwnOptions<object>;
  /** Starts the service. `options` contains the own options of all services in the process. */
  readonly start: (
    options: ServiceOptions,
    frame: Required<Pick<ServiceDefinition, "signal" | "registerHealth">>,
  ) => Promise<RunningService>;
}

/** Erases a service's option type, so that different services fit in one list. */
export function servicePart<Own extends object>(main: ServiceMain<Own>): ServicePart {
  return {
    service: main.service,
    own: main.own,
    start: (options, frame) =>
      // The combined options include this service's own, so the cast is safe.
      startService({ ...main, ...frame, options: options as ServiceOptions<Own> }),
  };
}

/**
 * Runs several services in this process, as `runService` runs one. They share options and health
 * endpoints. Each has its own connection and its own keys, in `<keys>/<service>`. A service that
 * fails is restarted after a second while the others keep running. One that cannot start ends the
 * process.
 */
export async function runServices(name: string, parts: readonly ServicePart[]): Promise<void> {
  const own: OwnOptions<object> = Object.assign({}, ...parts.map((part) => part.own));
  await runProcess(name, own, async (options, signal) => {
    const health = new SharedHealth(parts.map(({ service }) => service));
    const { httpHost, httpPort } = options;
    const server =
      httpPort === undefined ? undefined : await startHealth(httpHost, httpPort, health);
    const failure = new AbortController();
    const ending = AbortSignal.any([signal, failure.signal]);
    const lives = parts.map((part) =>
      keepRunning(part, options, health, ending).catch((error: unknown) => {
        fail(part.service, error, ending);
        failure.abort();
      }),
    );
    await Promise.all(lives);
    await server?.close();
  });
}

async function keepRunning(
  part: ServicePart,
  options: ServiceOptions,
  health: SharedHealth,
  signal: AbortSignal,
): Promise<void> {
  const { service } = part;
  const keys = options.keys === "" ? "" : join(options.keys, service);
  const own = { ...options, keys, httpPort: undefined };
  while (!signal.aborted) {
    const showHealth = health.register.bind(health, service);
    const running = await part.start(own, { signal, registerHealth: showHealth });
    if (!(await untilStopped(service, running, signal))) {
      health.register(service);
      await delay(RESTART_DELAY_MS, undefined, { signal }).catch(() => undefined);
    }
  }
}
