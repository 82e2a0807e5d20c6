import { create } from "@bufbuild/protobuf";
import { type Api, BusError } from "@ringwall/bus";
import { type ReportWorkloadRequest, ReportWorkloadRequestSchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { RegistryWriter } from "./registry-writer.ts";

vi.mock("./pause.ts", () => ({ pause: () => Promise.resolve() }));

const MAX_REQUESTS = 5000;
const RESYNC = "resync";

/** A writer whose registrar stores every request, but answers late if `isLate` says so. */
function fixture(isLate: (workloads: number) => boolean = () => false) {
  const stored = new Map<string, string>();
  const answered: string[] = [];
  const ended = new AbortController();
  const onStuck = vi.fn();
  let requests = 0;
  const call = async (name: string, request: ReportWorkloadRequest) => {
    if (++requests === MAX_REQUESTS) ended.abort();
    const all = [request, ...(request.more ?? [])];
    if (name === "workload.deregister") stored.delete(request.id);
    else for (const { id, namespace } of all) stored.set(id, namespace);
    if (isLate(all.length)) throw new BusError("timeout", "late");
    return { problems: [], more: all.slice(1).map(() => ({ problems: [] })) };
  };
  // The writer makes only these two kinds of call.
  const api = { call } as unknown as Api;
  const writer = new RegistryWriter(api, ended.signal, ({ id }) => answered.push(id), {
    isResync: ({ namespace }) => namespace === RESYNC,
    onStuck,
  });
  const report = (id: string, namespace: string) =>
    writer.report(create(ReportWorkloadRequestSchema, { id, namespace }));
  return { writer, report, stored, answered, onStuck };
}

describe("RegistryWriter with a busy registrar", () => {
  it("writes everything although no full batch is answered in time", async () => {
    const { writer, report, answered } = fixture((workloads) => workloads > 10);
    for (let at = 0; at < 2000; at += 1) report(`w-${at}`, "new");
    await writer.idle();
    expect(new Set(answered).size).toBe(2000);
  });

  it.each([200, 2000])("writes changes before %i pods that are registered", async (pods) => {
    const { writer, report, answered } = fixture();
    for (let at = 0; at < pods; at += 1) report(`w-${at}`, RESYNC);
    report("new", "new");
    writer.remove("old");
    await writer.idle();
    expect(answered.slice(0, 2).sort()).toEqual(["new", "old"]);
    expect(answered).toHaveLength(pods + 2);
  });

  it("reports once that nothing is answered", async () => {
    const { writer, report, onStuck } = fixture(() => true);
    report("a", "new");
    await writer.idle();
    expect(onStuck).toHaveBeenCalledOnce();
  });

  it("ends with each workload's latest state, whichever requests fail", async () => {
    const state = fc.constantFrom(RESYNC, "a", "b", undefined);
    const writes = fc.array(fc.tuple(fc.nat(12).map(String), state, fc.nat(6)), { size: "medium" });
    await fc.assert(
      fc.property(writes, fc.array(fc.boolean(), { size: "medium" }), async (all, late) => {
        const failures = late.values();
        const { writer, report, stored } = fixture(() => failures.next().value === true);
        const latest = new Map<string, string | undefined>();
        for (const [id, namespace, turns] of all) {
          latest.set(id, namespace);
          if (namespace === undefined) writer.remove(id);
          else report(id, namespace);
          for (let turn = 0; turn < turns; turn += 1) await Promise.resolve();
        }
        await writer.idle();
        expect(stored).toEqual(new Map([...latest].filter(([, each]) => each !== undefined)));
      }),
    );
  });
});
