import { api, BusError, type RunningService, serviceOptions, startService } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import { eventually, type NatsServer } from "@ringwall/testkit";
import type { CallName, CallRequestInit, CallResponse } from "@ringwall/wire";
import { createRegistrar, type RegistrarOptions } from "../index.ts";
import type { LocalRegistry } from "../registry/local-registry.ts";

/** A registrar in this process. */
export type RunningRegistrar = RunningService & { readonly registry: LocalRegistry };

let prefixes = 0;

const REPEATED: ReadonlySet<string> = new Set(["no-responders", "timeout"]);

/** A prefix that no other test of this process uses. */
export function freshPrefix(): string {
  prefixes += 1;
  return `t${prefixes}`;
}

/** Starts a registrar in this process and waits until it is ready. */
export async function startRegistrar(
  nats: NatsServer,
  prefix: string,
  options: RegistrarOptions = {},
  log: (line: string) => unknown = () => undefined,
): Promise<RunningRegistrar> {
  const created = Promise.withResolvers<LocalRegistry>();
  const service = await startService({
    createsStreams: true,
    service: "registrar",
    description: "Tracks workloads and their endpoints",
    options: serviceOptions([...nats.flags, "--prefix", prefix], {}),
    create: ({ names, instance, environment }) => {
      const registrar = createRegistrar({ names, instance, environment, options });
      created.resolve(registrar.localRegistry);
      return registrar;
    },
    logDestination: { write: log },
  });
  await eventually("ready", () => service.problems().length === 0);
  return Object.assign(service, { registry: await created.promise });
}

/**
 * Returns a client that retries like the product's clients when a partition has no owner or its
 * owner leaves before responding. All of its operations are idempotent.
 */
export function registrarClient(service: RunningService) {
  const bus = api(service.bus);
  async function call<Name extends CallName>(
    name: Name,
    request: CallRequestInit<Name>,
    id?: string,
  ): Promise<CallResponse<Name>> {
    const partition = id === undefined ? {} : { partition: partitionOf(id) };
    const answer = await eventually(`an answer of ${name}`, async () => {
      try {
        const answer = await bus.call(name, request, partition);
        const isLater =
          id !== undefined && "error" in answer && answer.error?.code === "unavailable";
        return isLater ? undefined : answer;
      } catch (error) {
        if (error instanceof BusError && REPEATED.has(error.code)) return undefined;
        throw error;
      }
    });
    if (answer === undefined) throw new Error("unreachable: eventually throws first");
    return answer;
  }
  return {
    call,
    report: (request: CallRequestInit<"workload.report"> & { id: string }) =>
      call("workload.report", request, request.id),
    admit: (request: CallRequestInit<"workload.admit"> & { id: string }) =>
      call("workload.admit", request, request.id),
    deregister: (id: string) => call("workload.deregister", { id }, id),
    list: (request: CallRequestInit<"workload.list"> = {}) => call("workload.list", request),
  };
}
