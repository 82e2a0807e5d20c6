import { eventually, startNats } from "@ringwall/test-server";
import { expect, it, onTestFinished } from "vitest";
import { connectBus } from "../index.ts";
import { ClockCheck } from "./clock-check.ts";

it("an instance that was alone compares its clock again once another one asks", async () => {
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  const bus = await connectBus({ ...nats.access, name: "test" });
  onTestFinished(() => bus.close());
  const subject = `${bus.names.internal("instance.echo")}.CLOCK`;
  const questions = bus.nc.subscribe(subject, { callback: () => undefined });
  const check = new ClockCheck(bus, "echo", "a", { info: () => undefined, warn: () => undefined });
  check.start(() => undefined);
  await eventually("a question that nobody answers", () => questions.getReceived() > 0);

  let aheadMs = 180_000;
  for (let others = 0; others < 2; others += 1)
    bus.nc.subscribe(subject, { callback: (_, asked) => asked.respond(`${Date.now() + aheadMs}`) });
  bus.nc.publish(subject, "b");
  await eventually("the verdict", () => check.problem !== "");
  expect(check.problem).toMatch(/^its clock is \d+ s behind/);

  aheadMs = 0;
  await eventually("the end of the verdict", () => check.problem === "");
}, 120_000);
