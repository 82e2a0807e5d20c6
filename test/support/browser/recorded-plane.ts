import { join } from "node:path";
import { toBinary } from "@bufbuild/protobuf";
import { api } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import { eventually, freePort, startNats, testKeys } from "@ringwall/testkit";
import { type FlowRecord, FlowRecordSchema } from "@ringwall/wire";
import { ReplicatedControlPlane } from "../chaos/control-plane.ts";
import type { Document, Reported } from "../chaos/operator.ts";
import { ServiceProcess } from "../chaos/service-process.ts";

const READY_MS = 180_000;

/** A control plane without agents, whose flow-keeper holds given records. */
export interface RecordedPlane extends AsyncDisposable {
  readonly url: string;
  readonly plane: ReplicatedControlPlane;
}

/** Starts the services, and waits until the flow-keeper answers with every record. */
export async function startRecordedPlane(
  documents: readonly Document[],
  workloads: readonly Reported[],
  records: Iterable<FlowRecord>,
): Promise<RecordedPlane> {
  await using started = new AsyncDisposableStack();
  const nats = await startNats();
  started.defer(() => nats.stop());
  const plane = await ReplicatedControlPlane.start({ url: nats.url, instances: 1 });
  started.defer(() => plane.stop());
  const { bus, operator } = plane;
  await operator.commit(documents, "Add the rules");
  await operator.reportAll(workloads);
  await plane.ready();
  for (const record of records) {
    const { workload, page } = record;
    const subject = bus.names.flow(partitionOf(workload), workload, page?.day ?? 0);
    // JetStream replies once the record is stored.
    await bus.nc.request(subject, toBinary(FlowRecordSchema, record), { timeout: READY_MS });
  }
  // A flow-keeper is ready once it has read the records that existed at its start.
  const keeper = new ServiceProcess({
    service: "flow-keeper",
    name: "flow-keeper-1",
    isInstance: true,
    nodeArgs: [],
    httpPort: await freePort(),
    logFile: join(plane.logDirectory, "flow-keeper-1.log"),
    args: ["--nats-url", nats.url, "--keys", join(await testKeys(), "flow-keeper")],
  });
  keeper.start();
  started.defer(() => keeper.kill());
  await eventually(
    "the flow-keeper is ready",
    () => keeper.problem(),
    (problem) => problem === "",
    READY_MS,
  );
  await eventually(
    "the flow-keeper answers",
    () => api(bus).call("flow.list", {}),
    ({ error }) => error === undefined,
    READY_MS,
  );
  const all = started.move();
  return { url: nats.url, plane, [Symbol.asyncDispose]: () => all.disposeAsync() };
}
