import { Context, Outbox } from "@ringwall/actor";
import { content } from "@ringwall/rendered";
import { names } from "@ringwall/streams";
import { expect, it } from "vitest";
import { body } from "../testing/records.ts";
import { PolicyCaches } from "./policy-caches.ts";

it("an urgent body and its parts are read once, and wait for no other reads", () => {
  const outbox = new Outbox();
  const tasks = new Context(outbox, () => ({ wallMs: 0, monotonicMs: 0, random: () => 0 }));
  const context = { names: names(), outbox, tasks };
  const { bodies } = new PolicyCaches(context, undefined, { changed: () => undefined });
  const takeReads = () => outbox.takeEffects().flatMap((effect) => effect.effects ?? effect);
  const { digest, objects } = content(body("10.0.0.1"));
  for (let at = 0; at < 1000; at += 1) bodies.get(String(at).padStart(64, "0"));
  bodies.get(digest);
  takeReads();
  bodies.hurry(digest);
  const read: string[] = [];
  for (let reads = takeReads(); reads.length > 0; reads = takeReads()) {
    for (const { subject, tag } of reads) {
      const object = subject.split(".").at(-2);
      read.push(object);
      const record = { subject, payload: objects.get(object), headers: { "Rw-Count": "1" } };
      tasks.handleMessage({ kind: "read", tag, record });
    }
  }
  expect(read.toSorted()).toEqual([...objects.keys()].sort());
  expect(bodies.get(digest)).toBeDefined();
});
