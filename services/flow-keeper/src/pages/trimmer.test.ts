import { create, toBinary } from "@bufbuild/protobuf";
import type { StepClock } from "@ringwall/actor";
import { DAY_S } from "@ringwall/analysis";
import { serviceContext } from "@ringwall/bus";
import { FLOW_DAYS, partitionOf, purgeHeaders } from "@ringwall/streams";
import { SimBus } from "@ringwall/testkit";
import { FlowRecordSchema, WorkloadRecordSchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { expect, it, vi } from "vitest";
import { RegistryView } from "../estate/registry-view.ts";
import { DEFAULT_OPTIONS } from "../options.ts";
import { BusWriter } from "../testing/bus-writer.ts";
import { FlowLog } from "./flow-log.ts";
import { FlowTrimmer } from "./trimmer.ts";

const MINUTE_MS = 60_000;
const FORMER_PAGES = 2;

/** Runs a trimmer with its log and registry on a simulated bus. */
function startTrimmer() {
  const bus = new SimBus({ seed: 1 });
  const { names } = bus;
  const writer = BusWriter.join(bus);
  let moment: StepClock = { wallMs: 0, monotonicMs: 0, random: () => 0 };
  let skippedMs = 0;
  const options = { ...DEFAULT_OPTIONS, flowGuestRecords: FORMER_PAGES };
  const context = serviceContext({ names, instance: "f", environment: "e" }, options, () => moment);
  const registry = new RegistryView(context, () => undefined);
  const log = new FlowLog(context, () => undefined);
  const trimmer = new FlowTrimmer(context, log, registry, () => true);
  bus.spawn("trimmer", {
    create: () => ({
      step: (message, now) => {
        moment = { ...now, wallMs: now.wallMs + skippedMs };
        if (message.kind === "start") for (const part of [registry, log, trimmer]) part.start();
        else context.tasks.handleMessage(message);
        return context.outbox.takeEffects();
      },
    }),
  });
  // Later events then fall between two of the trimmer's passes.
  bus.run(MINUTE_MS / 2);
  const today = () => Math.floor((bus.wallMs + skippedMs) / 1000 / DAY_S);
  return {
    bus,
    log,
    today,
    skipDay: () => {
      skippedMs += DAY_S * 1000;
    },
    register: (id: string, exists: boolean) =>
      writer.write({
        stream: "REGISTRY",
        subject: names.registryWorkload(partitionOf(id), id),
        payload: toBinary(WorkloadRecordSchema, create(WorkloadRecordSchema, { id, host: "h" })),
        headers: exists ? {} : purgeHeaders(),
      }),
    store: (workload: string, day: number, hasEnded: boolean) => {
      const page = { day, run: { sinceUnixS: 1n, endUnixS: hasEnded ? 2n : 0n } };
      const payload = toBinary(FlowRecordSchema, create(FlowRecordSchema, { workload, page }));
      writer.write({ stream: "FLOWS", subject: names.flow(0, workload, day, 1), payload });
    },
  };
}

it.each([20, 200])("looks at one page in an idle minute with %i guests", (guests) => {
  const { bus, log, today, register, store } = startTrimmer();
  for (let index = 0; index < guests; index += 1) {
    register(`pod-${index}`, true);
    store(`pod-${index}`, today(), false);
  }
  bus.run(2 * MINUTE_MS);
  const reads = log
    .formerGuestPages(() => false)
    .map(([, page]) => [vi.spyOn(page, "sequence", "get"), vi.spyOn(page, "runS", "get")]);
  expect(reads).toHaveLength(guests);
  bus.run(MINUTE_MS);
  expect(reads.filter((spies) => spies.some(({ mock }) => mock.calls.length > 0))).toHaveLength(1);
});

it("keeps the pages that a pass over all pages in every minute would keep", async () => {
  const id = fc.constantFrom("a", "b", "c");
  const age = fc.constantFrom(0, 1, FLOW_DAYS, FLOW_DAYS + 1);
  const event = fc.oneof(
    { weight: 4, arbitrary: fc.record({ id, age, hasEnded: fc.boolean() }) },
    { weight: 3, arbitrary: fc.record({ id, exists: fc.boolean() }) },
    fc.constant("next day" as const),
  );
  const property = fc.property(fc.array(event, { maxLength: 30, size: "max" }), (events) => {
    const { bus, log, today, skipDay, register, store } = startTrimmer();
    const registered = new Map<string, boolean>();
    let pages: { workload: string; day: number; hasEnded: boolean }[] = [];
    for (const each of events) {
      if (each === "next day") {
        skipDay();
      } else if ("exists" in each) {
        register(each.id, each.exists);
        registered.set(each.id, each.exists);
      } else {
        const [workload, day] = [each.id, today() - each.age];
        store(workload, day, each.hasEnded);
        pages = pages.filter((page) => page.workload !== workload || page.day !== day);
        pages.push({ workload, day, hasEnded: each.hasEnded });
      }
      bus.run(MINUTE_MS);
      const former = pages.filter((page) => page.hasEnded || !registered.get(page.workload));
      const purged = former.slice(0, -FORMER_PAGES);
      pages = pages.filter((page) => !purged.includes(page) && page.day >= today() - FLOW_DAYS);
      expect(log.formerGuestPages(() => false).map(([, page]) => page)).toMatchObject(pages);
    }
  });
  await fc.assert(property);
});
