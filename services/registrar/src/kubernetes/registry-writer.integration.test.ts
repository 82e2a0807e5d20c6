import { create } from "@bufbuild/protobuf";
import { type Api, api } from "@ringwall/bus";
import { eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { ReportWorkloadRequestSchema, WorkloadSource } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { freshPrefix, registrarClient, startRegistrar } from "../testing/registrar-client.ts";
import { RegistryWriter } from "./registry-writer.ts";

const WORKLOADS = 2_000;

let nats: NatsServer;
beforeAll(async () => {
  nats = await startNats();
});
afterAll(() => nats.stop());

/**
 * Reports `count` workloads through the API wrapper `through`, removes one, and returns how many
 * are registered.
 */
async function registered(
  through: (calls: Api) => Pick<Api, "call">,
  count: number,
): Promise<number> {
  const service = await startRegistrar(nats, freshPrefix());
  const written = new Set<string>();
  const ended = new AbortController();
  try {
    const writer = new RegistryWriter(through(api(service.bus)), ended.signal, ({ id, error }) => {
      expect(error).toBeUndefined();
      written.add(id);
    });
    for (let each = 0; each < count; each += 1) {
      const [id, source] = [`w-${each}`, WorkloadSource.KUBERNETES];
      writer.report(create(ReportWorkloadRequestSchema, { id, source }));
    }
    writer.remove("w-0");
    await eventually("every answer", () => written.size === count);
    const { workloads } = await registrarClient(service).list({ limit: 5_000 });
    return workloads.length;
  } finally {
    ended.abort();
    await service.stop();
  }
}

describe("RegistryWriter", () => {
  it("registers many workloads with few requests", async () => {
    let requests = 0;
    const counted = (calls: Api): Pick<Api, "call"> => ({
      call: (name, request, options) => {
        requests += 1;
        return calls.call(name, request, options);
      },
    });
    expect(await registered(counted, WORKLOADS)).toBe(WORKLOADS - 1);
    expect(requests).toBeLessThan(WORKLOADS / 10);
  });

  it("stores the labels of pods whose services exceed a limit, and becomes idle", async () => {
    const service = await startRegistrar(nats, freshPrefix());
    const ended = new AbortController();
    const errors: string[] = [];
    const writer = new RegistryWriter(api(service.bus), ended.signal, ({ id, error }) => {
      if (error !== undefined) errors.push(`${id} ${error.code}`);
    });
    const report = (id: string, count: number, annotations: Record<string, string>) => {
      const services = Array.from({ length: count }, (_, at) => `shop/s${at}`);
      const serviceAnnotations = services.map((each) => ({ service: each, annotations }));
      const pod = { id, source: WorkloadSource.KUBERNETES, namespace: "shop", labels: { a: id } };
      writer.report(create(ReportWorkloadRequestSchema, { ...pod, services, serviceAnnotations }));
    };
    try {
      report("large", 6, { "config.aether.io/note": "x".repeat(200_000) });
      report("many", 1_001, {});
      await writer.idle();
      expect(errors.sort()).toEqual(["large too_large", "many invalid"]);
      await eventually("both pods", async () => {
        const { workloads } = await registrarClient(service).list({});
        return workloads.map(({ labels }) => labels.a).join() === "large,many";
      });
    } finally {
      ended.abort();
      await service.stop();
    }
  });

  it("completes when an older registrar handles only one workload per request", async () => {
    const older = (calls: Api): Pick<Api, "call"> => ({
      call: (name, request, options) => calls.call(name, { ...request, more: [] }, options),
    });
    expect(await registered(older, 70)).toBe(69);
  });
});
