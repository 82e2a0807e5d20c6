import { create } from "@bufbuild/protobuf";
import { bodyDigestBytes, canonical, delta, empty } from "@ringwall/rendered";
import { Protocol, WorkloadPolicySchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { GuestBench, settle } from "./testing/guest-bench.ts";

const policyOf = (version: bigint, weight: number, inboundRules: object[] = []) => {
  const splits = [{ key: "a", weight, port: "tcp/80" }];
  const outboundRoutes = [{ outbound: "node:pay/api", route: "pay/service:api", splits }];
  return canonical(create(WorkloadPolicySchema, { version, outboundRoutes, inboundRules }));
};

/** A node whose guests' table takes new routes only when the test lets it. */
async function slowNode() {
  const node = new GuestBench();
  await node.restart();
  const installs: (() => void)[] = [];
  Object.assign(node.enforcer, {
    followNodeRoutes: () => new Promise<void>((resolve) => installs.push(resolve)),
  });
  let last = empty();
  return {
    push(policy: typeof last) {
      const body =
        last.version === 0n
          ? { case: "snapshot", value: policy }
          : { case: "delta", value: delta(last, policy) };
      last = policy;
      return node.send({
        epoch: 1n,
        headVersion: policy.version,
        digest: bodyDigestBytes(policy),
        body,
      });
    },
    install() {
      for (const finish of installs.splice(0)) finish();
      return settle();
    },
    acknowledged: () =>
      node.ups.flatMap(({ body }) => (body.case === "ack" ? body.value.version : [])),
  };
}

it("acknowledges a node's policy only once its pods have its routes", async () => {
  const node = await slowNode();
  await node.push(policyOf(1n, 1));
  await node.push(policyOf(2n, 2));
  expect(node.acknowledged()).toEqual([]);
  await node.install();
  expect(node.acknowledged()).toEqual([1n]);
  await node.install();
  expect(node.acknowledged()).toEqual([1n, 2n]);
});

it("does not let the node's next rules wait for its pods' routes", async () => {
  const node = await slowNode();
  await node.push(policyOf(1n, 1));
  await node.push(policyOf(2n, 2));
  await node.push(policyOf(3n, 2, [{ ruleId: "ssh/tcp", protocol: Protocol.TCP }]));
  expect(node.acknowledged()).toEqual([1n, 2n]);
  await node.install();
  expect(node.acknowledged()).toEqual([1n, 2n, 3n]);
});
