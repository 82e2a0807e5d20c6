import { toBinary } from "@bufbuild/protobuf";
import { api, type Bus } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import { eventually, startNats } from "@ringwall/testkit";
import { type FlowRecord, FlowRecordSchema } from "@ringwall/wire";
import { ControlPlane, DELIVERY_SERVICES } from "../plane/control-plane.ts";
import type { Document, Reported } from "../plane/operator.ts";

const READY_MS = 180_000;

/** A control plane without agents, whose flow-keeper holds given records. */
export interface RecordedPlane extends AsyncDisposable {
  readonly url: string;
  readonly plane: ControlPlane;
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
  const plane = await ControlPlane.start({ nats, separate: DELIVERY_SERVICES });
  started.defer(() => plane.close());
  const { bus, operator } = plane;
  await operator.commit(documents, "Add the rules");
  await operator.reportAll(workloads);
  await plane.ready();
  await storeFlowRecords(bus, records);
  // A flow-keeper is ready once it has read the records that existed at its start.
  await plane.add("flow-keeper");
  await plane.ready(READY_MS);
  await eventually(
    "the flow-keeper answers",
    () => api(bus).call("flow.list", {}),
    ({ error }) => error === undefined,
    READY_MS,
  );
  const all = started.move();
  return { url: nats.url, plane, [Symbol.asyncDispose]: () => all.disposeAsync() };
}

/** Writes records straight into FLOWS. */
export async function storeFlowRecords(bus: Bus, records: Iterable<FlowRecord>): Promise<void> {
  for (const record of records) {
    const { workload, page } = record;
    const subject = bus.names.flow(partitionOf(workload), workload, page?.day ?? 0);
    // JetStream replies once the record is stored.
    await bus.nc.request(subject, toBinary(FlowRecordSchema, record), { timeout: READY_MS });
  }
}
