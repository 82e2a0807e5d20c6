import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

function pod(number: number): object {
  return {
    kind: "Pod",
    metadata: { namespace: "shop", name: `p${number}`, uid: `uid-${number}` },
    spec: { nodeName: "node-1" },
    status: { podIP: `10.4.0.${number}` },
  };
}

it("status and doctor report missing pods until the suggested command removes them", {
  tags: "core",
  timeout: 180_000,
}, async () => {
  await using cluster = await startCluster();
  const { server, environment } = cluster;
  for (let number = 1; number <= 7; number += 1) server.put(pod(number));
  await using plane = await ControlPlane.start({ settings: { "control-plane": { environment } } });
  const until = (pattern: RegExp, ...args: readonly string[]) =>
    eventually(
      String(pattern),
      () => plane.must(args),
      (text) => pattern.test(text),
    );
  await until(/(shop_p\d.*\n?){7}/, "get", "workloads");

  server.closeWatches();
  server.forgetAll();
  server.put(pod(8));
  server.compact();
  const status = await until(/another cluster/, "status");
  expect(status).toMatch(/^missing pods .* 7 pods .*shop_p1.*and 2 more/ms);
  expect(JSON.parse(await plane.must(["status", "--json"])).missingPods.count).toBe(7);
  expect((await plane.ringwall(["doctor"])).stdout).toMatch(/missing pods +still allowing 7/);

  const [, remedy = ""] = /`ringwall (import [^`]*)/.exec(status) ?? [];
  await plane.must(remedy.split(" "), JSON.stringify({ kind: "List", items: [pod(8)] }));
  await until(/^(?!.*missing pods)/s, "status");
  expect((await until(/shop_p8/, "get", "workloads")).match(/^shop_p\d/gm)).toEqual(["shop_p8"]);
});
