import type { StoredRecord } from "@ringwall/actor";
import { readStatusPage } from "@ringwall/streams";
import type { WorkloadStatus } from "@ringwall/wire";
import { GatewayPair } from "./gateway-pair.ts";
import { commit } from "./records.ts";
import { A, B } from "./scenes.ts";

export const GUESTS_PER_HOST = 50;

export function guestsOf(host: string): string[] {
  return Array.from({ length: GUESTS_PER_HOST }, (_, at) => `${host}-pod-${at}`);
}

/** Returns two gateways that each serve half of the hosts `n0`, `n1`, …, whose guests are synced. */
export function syncedFleet(hosts = 2): GatewayPair {
  const pair = new GatewayPair();
  const ids = Array.from({ length: hosts }, (_, at) => `n${at}`);
  pair.both((scene) => {
    for (const host of ids) {
      scene.register(host);
      for (const guest of guestsOf(host)) scene.admit(guest, { host });
    }
    scene.render(A, ids.flatMap(guestsOf));
  });
  for (const [at, host] of ids.entries()) pair.connect(host, pair.scenes[at % 2 === 0 ? 0 : 1]);
  pair.settle();
  reportFlows(pair, 100n);
  pair.run(5);
  pair.written = [];
  return pair;
}

/** Sends every guest's watermark. `newPages` has the page ids that are not 1; 0 omits a guest. */
export function reportFlows(
  pair: GatewayPair,
  flowsUntilUnixS: bigint,
  newPages: Record<string, bigint> = {},
): void {
  for (const [host, scene] of pair.hosts) {
    const guests = guestsOf(host)
      .map((workload) => ({ workload, flowsId: newPages[workload] ?? 1n, flowsUntilUnixS }))
      .filter(({ flowsId }) => flowsId !== 0n);
    scene.up({ case: "guestFlows", value: { guests } }, host);
  }
}

export function guestRows(records: Iterable<StoredRecord>): WorkloadStatus[] {
  return [...records]
    .flatMap((record) => readStatusPage(record)?.workloads ?? [])
    .filter(({ host }) => host !== "");
}

export function commitChange(pair: GatewayPair, guests: readonly string[]): void {
  pair.both((scene) => {
    scene.commit = 2;
    scene.bench.feed(commit("rw", 2));
    scene.render(B, guests);
  });
}
