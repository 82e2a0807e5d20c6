import { create } from "@bufbuild/protobuf";
import { SeededRandom } from "@ringwall/testkit";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { AddressHistory } from "./address-history.ts";

const ROUTE = "10.0.0.1/32";
const at = (host: number) => create(WorkloadRecordSchema, { addresses: [`10.0.0.${host}`] });

it("backdates a holder by five minutes, but not into the previous holder's period", () => {
  const history = new AddressHistory();
  history.record("a", at(1), 1000);
  history.record("a", undefined, 2000);
  history.record("b", at(1), 2100);
  history.record("c", at(1), 3000);
  history.record("b", undefined, 3000);
  const holders = [699, 700, 1999, 2001, 2999, 3001].map((s) => history.holders(ROUTE, s, s).ids);
  expect(holders).toEqual([[], ["a"], ["a"], ["b"], ["b"], ["c"]]);
});

it("backdates a job that comes and goes within a second, also if the next one does the same", () => {
  const history = new AddressHistory();
  for (const id of ["job", "next"]) {
    history.record(id, at(1), 1000);
    history.record(id, undefined, 1000);
    expect(history.holders(ROUTE, 998, 998)).toEqual({ ids: ["job"], isSure: true });
  }
});

it("does not backdate a job that comes and goes before the previous holder's end is stored", () => {
  const history = new AddressHistory();
  history.record("a", at(1), 1000);
  history.record("job", at(1), 2000);
  history.record("job", undefined, 2000);
  history.record("a", undefined, 2000);
  expect(history.holders(ROUTE, 1998, 1998).ids).toEqual(["a"]);
});

it("forgets an address that is never reused, and keeps a current holder of any age", () => {
  const history = new AddressHistory();
  history.record("host", at(2), 1000);
  history.record("pod", at(1), 1000);
  history.record("pod", undefined, 2000);
  history.forgetBefore(2000);
  expect(history.holders(ROUTE, 1500, 1500)).toEqual({ ids: ["pod"], isSure: true });
  history.forgetBefore(2001);
  expect(history.holders(ROUTE, 1500, 1500)).toEqual({ ids: [], isSure: false });
  expect(history.holders("10.0.0.2/32", 1500, 1500)).toEqual({ ids: ["host"], isSure: true });
});

it("keeps only the latest former holders beyond its limit", () => {
  const history = new AddressHistory(2);
  for (const n of [1, 2, 3, 4, 5]) {
    history.record(`pod-${n}`, at(1), 1000 * n);
    history.record(`pod-${n}`, undefined, 1000 * n + 900);
  }
  expect(history.holders(ROUTE, 3800, 6000)).toEqual({ ids: ["pod-4", "pod-5"], isSure: false });
  expect(history.holders(ROUTE, 4000, 6000)).toEqual({ ids: ["pod-4", "pod-5"], isSure: true });
});

it.each([1, 2, 3, 4, 5])("a sure answer equals that of the whole history (seed %i)", (seed) => {
  const random = new SeededRandom(seed);
  const [whole, bounded] = [new AddressHistory(), new AddressHistory(seed)];
  let sure = 0;
  for (let nowS = 1000; nowS < 100_000; nowS += 50 * random.below(3)) {
    const id = `pod-${random.below(4)}`;
    const record = random.below(3) === 0 ? undefined : at(1 + random.below(3));
    for (const history of [whole, bounded]) history.record(id, record, nowS);
    const fromS = nowS - 25 * random.below(30);
    const answer = bounded.holders(ROUTE, fromS, nowS);
    if (!answer.isSure) continue;
    sure += 1;
    expect(answer).toEqual(whole.holders(ROUTE, fromS, nowS));
  }
  expect(sure).toBeGreaterThan(100);
});

it("attributes a local address to the guest on the recording host", () => {
  const history = new AddressHistory();
  const local = { addresses: ["10.0.0.1"], localAddresses: ["10.0.0.1"] };
  const container = (host: string) =>
    create(WorkloadRecordSchema, { ...local, host, container: { project: "shop" } });
  history.record("web", container("a"), 1000);
  history.record("api", container("b"), 1000);
  history.record("vm", create(WorkloadRecordSchema, { ...local, host: "c" }), 1000);
  const holders = (isOutbound: boolean) =>
    ["a", "b", "c", "d"].map(
      (site) => history.holders(ROUTE, 2000, 2000, { site, isOutbound }).ids,
    );
  expect(holders(false)).toEqual([["web"], ["api"], ["vm"], []]);
  expect(holders(true)).toEqual([["web"], ["api"], ["vm"], ["vm"]]);
  expect(history.holdersIfReassigned(ROUTE, 1000, { site: "a", isOutbound: false })).toEqual([
    "web",
  ]);
});
