import { HEADER } from "@ringwall/streams";
import { expect, it } from "vitest";
import { advance, epoch, inputsAt, registered } from "../testing/records.ts";
import { A, synced } from "../testing/scenes.ts";

it("a host-network pod is not listed as offline and does not delay convergence", () => {
  const bench = synced();
  const pod = "kube-system_proxy";
  bench.feed(epoch("rw", 1n, { inputs: inputsAt(1) }));
  bench.feed(advance("rw", pod, undefined, { version: 1, policy: A }));
  bench.feed({ ...registered("rw", pod), headers: { [HEADER.hostNetwork]: "1" } });
  expect(bench.list({}).workloads.map(({ workload }) => workload)).toEqual(["web-1"]);
  expect(bench.convergence()).toMatchObject({ agents: 1, acked: 1, missing: [] });

  bench.feed({ ...registered("rw", pod), headers: {} });
  expect(bench.convergence()).toMatchObject({ agents: 2, offline: 1 });
});
