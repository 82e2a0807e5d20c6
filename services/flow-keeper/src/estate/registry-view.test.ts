import { create, toBinary } from "@bufbuild/protobuf";
import { serviceContext } from "@ringwall/bus";
import { ConfigLog, names, partitionOf } from "@ringwall/streams";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { DEFAULT_OPTIONS } from "../options.ts";
import { RegistryView } from "./registry-view.ts";

it("listing members throws while the registry is re-read, so a partial list cannot make a draft look safe", () => {
  let monotonicMs = 0;
  const env = { names: names(), instance: "one", environment: "prod" };
  const moment = () => ({ wallMs: 0, monotonicMs, random: () => 0.5 });
  const context = serviceContext(env, DEFAULT_OPTIONS, moment);
  const estate = new RegistryView(context, () => undefined);
  const members = () => estate.members(new ConfigLog("ids")).map(({ id }) => id);
  const follow = () => {
    const effects = context.outbox.takeEffects();
    const [reader] = effects.flatMap((each) => {
      const [effect] = each.kind === "fork" ? each.effects : [each];
      return effect?.kind === "follow" ? [effect.reader] : [];
    });
    if (reader === undefined) throw new Error("REGISTRY is not followed");
    return reader;
  };
  const read = (reader: string, id: string, sequence: number) => {
    const payload = toBinary(WorkloadRecordSchema, create(WorkloadRecordSchema, { id }));
    const subject = env.names.registryWorkload(partitionOf(id), id);
    const record = { subject, payload, sequence, headers: {}, timeUnixMs: 0 };
    context.tasks.handleMessage({ kind: "record", reader, record });
  };

  estate.start();
  const asked = context.outbox.takeEffects().flatMap((each) => each.effects ?? each);
  const { tag } = asked.find(({ kind }) => kind === "read-last");
  context.tasks.handleMessage({ kind: "read", tag, record: undefined });
  const first = follow();
  read(first, "db", 1);
  read(first, "web", 2);
  context.tasks.handleMessage({ kind: "caught-up", reader: first, sequence: 2 });
  expect(members()).toEqual(["db", "web"]);

  monotonicMs = 24 * 3_600_000;
  read(first, "web", 4);
  const second = follow();
  expect(members).toThrow("the registry is still loading");
  read(second, "db", 1);
  expect(members).toThrow("the registry is still loading");
  read(second, "web", 2);
  context.tasks.handleMessage({ kind: "caught-up", reader: second, sequence: 2 });
  expect(members()).toEqual(["db", "web"]);
});
