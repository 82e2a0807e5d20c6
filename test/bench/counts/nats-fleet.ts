import { setTimeout } from "node:timers/promises";
import { systemClock } from "@ringwall/actor";
import { natsTransport } from "@ringwall/agent";
import { type Bus, connectBus } from "@ringwall/bus";
import { HEADER, type StreamName } from "@ringwall/streams";
import { accessTo, eventually, startNats } from "@ringwall/testkit";
import type { CountedFleet } from "../../support/counts/count-changes.ts";
import { CountingHosts } from "../../support/counts/counting-host.ts";
import { COUNTED_STREAMS, type Tally } from "../../support/counts/tally.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";

const DEADLINE_MS = 120_000;

/** Starts a real nats-server and the services as processes. Their timing affects the counts. */
export async function startNatsFleet(directory: string): Promise<CountedFleet> {
  await using stack = new AsyncDisposableStack();
  const server = stack.adopt(await startNats(), (each) => each.stop());
  const { url } = server;
  const plane = stack.use(await ControlPlane.start({ nats: server, separate: DELIVERY_SERVICES }));
  const access = { ...(await accessTo(url, "agents")), name: "counted-hosts" };
  const agents = stack.adopt(await connectBus(access), (each) => each.close());
  const hosts = stack.use(new CountingHosts(directory, systemClock));
  const counted = new Map<StreamName, number>();
  const running = stack.move();
  return {
    operator: plane.operator,
    hosts,
    connect: (host) => hosts.add(host, natsTransport(agents.nc)),
    until: async (what, holds) => void (await eventually(what, holds, Boolean, DEADLINE_MS)),
    run: (forMs) => setTimeout(forMs),
    addRecords: (tally) => addRecords(plane.bus, counted, tally),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

/** Reads each stream after its sequence in `counted`, and advances that. The first call reads none. */
async function addRecords(
  { jsm, names }: Bus,
  counted: Map<StreamName, number>,
  tally: Tally,
): Promise<void> {
  for (const stream of COUNTED_STREAMS) {
    const last = (await jsm.streams.info(names.stream(stream))).state.last_seq;
    for (let seq = (counted.get(stream) ?? last) + 1; seq <= last; seq += 1) {
      // A record that a later one has replaced counts without its bytes.
      const record = await jsm.streams.getMessage(names.stream(stream), { seq });
      // The ballast is stored in the background, whatever the change.
      if (record?.subject.startsWith(names.ballast("*").slice(0, -1))) continue;
      tally.addRecord(stream, record?.data.length ?? 0, record?.header.get(HEADER.batchId));
    }
    counted.set(stream, last);
  }
}
