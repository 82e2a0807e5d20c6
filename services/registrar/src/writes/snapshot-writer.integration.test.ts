import { partitionOf } from "@ringwall/streams";
import { eventually, startNats } from "@ringwall/testkit";
import { WorkloadSource } from "@ringwall/wire";
import { expect, it, onTestFinished } from "vitest";
import { registrarClient, startRegistrar } from "../testing/registrar-client.ts";

it("starts from the snapshot on a real server, unless a marker after it was purged", {
  timeout: 180_000,
}, async () => {
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  async function start(options = {}) {
    const lines: string[] = [];
    const service = await startRegistrar(nats, "rw", options, (line) => lines.push(line));
    onTestFinished(() => service.stop());
    const client = registrarClient(service);
    const ids = (await client.list()).workloads.map(({ id }) => id);
    return { service, client, ids, usedSnapshot: lines.join().includes("from its snapshot") };
  }
  const first = await start({ snapshotWorkloads: 3 });
  const { names, jsm } = first.service.bus;
  const stream = names.stream("REGISTRY");
  for (const id of ["a", "b", "c"])
    await first.client.report({ id, source: WorkloadSource.KUBERNETES, labels: { app: id } });
  const read = () => jsm.streams.getMessage(stream, { last_by_subj: names.snapshot(0) });
  const part = await eventually("a snapshot", read, (found) => found !== null);
  expect(part?.header.get("Nats-TTL")).toBe("43200s");
  await first.service.stop();
  await nats.restart();

  const second = await start();
  expect(second).toMatchObject({ ids: ["a", "b", "c"], usedSnapshot: true });
  await second.client.deregister("b");
  await second.service.stop();

  const third = await start();
  expect(third).toMatchObject({ ids: ["a", "c"], usedSnapshot: true });
  const filter = names.registryWorkload(partitionOf("b"), "b");
  await third.service.bus.jsm.streams.purge(stream, { filter });
  await third.service.stop();

  expect(await start()).toMatchObject({ ids: ["a", "c"], usedSnapshot: false });
});
