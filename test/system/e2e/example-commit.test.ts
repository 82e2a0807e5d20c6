import { join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import type { Operator } from "@ringwall/client";
import { expect, it } from "vitest";
import { commitExample } from "../../../packages/operator/cli/src/commands/try/dev/commit-example.ts";
import { connectOperator } from "../../../packages/operator/cli/src/connection/bus-operator.ts";
import { createStartUpRetry } from "../../../packages/operator/cli/src/connection/start-up-retry.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ROOT } from "../../support/plane/paths.ts";

it("the example of dev and demo is committed once, although answers are lost", async () => {
  await using plane = await ControlPlane.start();
  const { signal } = new AbortController();
  const reach = { context: plane.nats.keysOf("admin"), natsUrl: plane.nats.url, prefix: "rw" };
  const globals = { ...reach, environment: undefined, json: false, colour: false, retry: true };
  await using real = await connectOperator(globals, { note: () => undefined }, signal);
  const toLose = new Set(["config.tree", "config.blob", "config.commit"]);
  const operator: Operator = {
    async call(verb, body, options) {
      const answer = await real.call(verb, body, options);
      if (toLose.delete(verb)) throw new OperatorError("transport", `no answer to ${verb}`);
      return answer;
    },
    nowMs: Date.now,
    callAll: real.callAll.bind(real),
    follow: real.follow.bind(real),
    [Symbol.asyncDispose]: async () => undefined,
  };
  const retry = createStartUpRetry({ signal, report: () => undefined });
  await commitExample(operator, join(ROOT, "examples/shop"), "prod", retry);
  expect([...toLose]).toEqual([]);
  expect(await plane.operator.commits()).toBe(1);
});
