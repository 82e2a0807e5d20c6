import { createHash } from "node:crypto";
import { attempt, Context, EffectFailed, Outbox, type Task, yieldToMailbox } from "@ringwall/actor";
import { type BlobReadResult, type FileEntry, keyOf } from "@ringwall/streams";
import { Layer } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { Admission, type AdmissionResult } from "./admission.ts";

const textOf = (name: string) => `kind: Service\nname: ${name}\nentries: [{protocol: tcp}]\n`;

function fileOf(name: string): FileEntry {
  const path = `policy/service/${name}/service.yaml`;
  const sha256 = createHash("sha256").update(textOf(name)).digest("hex");
  return { key: keyOf(Layer.CORE, path), layer: Layer.CORE, path, sha256, size: 0 };
}

function runSlices(outbox: Outbox, tasks: Context): void {
  for (let effects = outbox.takeEffects(); effects.length > 0; effects = outbox.takeEffects()) {
    for (const effect of effects) {
      if (effect.kind === "again") tasks.handleMessage({ kind: "again", tag: effect.tag });
    }
  }
}

describe("Admission", () => {
  const values = Array.from({ length: 4_097 }, (_, index) => `v${index}`).join("|");
  it.each([
    ["a large selector", "Inventory", `selector: role=${values}\nmode: enforced\n`],
    ["many tokens", "Inventory", `mode: enforced\nselector: role=db${"\n".repeat(250_000)}`],
    ["empty ports", "Service", "entries: [{protocol: tcp, ports: []}]\n"],
  ])(
    "refuses %s in a new file, but opens a stored one",
    (_title, kind, rest) => {
      const text = `kind: ${kind}\nname: big\n${rest}`;
      const path = `policy/${kind.toLowerCase()}/big/${kind.toLowerCase()}.yaml`;
      const file = { ...fileOf(rest), key: keyOf(Layer.CORE, path), path };
      const outbox = new Outbox();
      const tasks = new Context(outbox, () => ({ wallMs: 0, monotonicMs: 0, random: () => 0.5 }));
      const admission = new Admission(tasks, {
        *read(): Task<BlobReadResult> {
          yield* yieldToMailbox();
          return { ok: true, bytes: new TextEncoder().encode(text) };
        },
      });
      const kinds: string[] = [];
      for (const written of [[file], []]) {
        tasks.start(admission.check([file], written), (outcome) => {
          if (outcome.ok) kinds.push(outcome.value.kind);
        });
        runSlices(outbox, tasks);
      }
      expect(kinds).toEqual(["refused", "admitted"]);
    },
    120_000,
  );

  it("fails if one blob is unreadable, even if another one is read", () => {
    const outbox = new Outbox();
    const tasks = new Context(outbox, () => ({ wallMs: 0, monotonicMs: 0, random: () => 0.5 }));
    const [first, second] = [fileOf("first"), fileOf("second")];
    const admission = new Admission(tasks, {
      *read(sha256): Task<BlobReadResult> {
        yield* yieldToMailbox();
        if (sha256 === first.sha256) {
          throw new EffectFailed("read-last", "unavailable", "not connected");
        }
        return { ok: true, bytes: new TextEncoder().encode(textOf("second")) };
      },
    });
    let result: AdmissionResult | EffectFailed | undefined;
    tasks.start(attempt(admission.check([first, second])), (outcome) => {
      result = outcome.ok ? outcome.value : undefined;
    });
    runSlices(outbox, tasks);
    expect(result).toMatchObject({ code: "unavailable" });
  });
});
