import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { eventually, type NatsServer, startNats } from "@ringwall/testkit";
import {
  HeldRequestSchema,
  HeldResponseSchema,
  type Inputs,
  InputsSchema,
  StatusPageSchema,
} from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Rig, serviceFile } from "../testing/rig.ts";
import { body, inputsAt, StubRenderer } from "../testing/stub-renderer.ts";

const A = "web-1";
const FAST = {
  "checkpoint-look-ms": "50",
  "checkpoint-records": "1",
  "held-check-ms": "100",
  "want-full-ms": "50",
};

describe("the version keeper's held state", () => {
  let nats: NatsServer;
  let rig: Rig;
  let renderer: StubRenderer;
  beforeEach(async () => {
    nats = await startNats();
    rig = await Rig.connect(nats);
    renderer = new StubRenderer(rig.bus);
  });
  afterEach(async () => {
    await rig.close();
    await nats.stop();
  });

  /** Starts a keeper with a commit, a registry and one version of A. */
  async function running(flags: Readonly<Record<string, string>> = FAST) {
    const keeper = await rig.keeper(flags);
    await rig.says(keeper, "");
    const inputs = await rig.firstCommit();
    await rig.registryTo(20);
    await renderer.emit({
      inputs: inputsAt(inputs, 10),
      full: true,
      set: { [A]: body("10.0.0.1") },
    });
    await rig.hasSteps(A, "0>1");
    return { keeper, inputs };
  }

  function accept(expected: number, held: Inputs[] = []) {
    return rig.call("config.accept", {
      expect: BigInt(expected),
      author: "op",
      held,
    });
  }

  async function ask(request: MessageInitShape<typeof HeldRequestSchema>) {
    const payload = toBinary(HeldRequestSchema, create(HeldRequestSchema, request));
    const subject = rig.bus.names.internal("plane.held");
    const answer = await rig.bus.nc.request(subject, payload, { timeout: 10_000 });
    return fromBinary(HeldResponseSchema, answer.data).reason;
  }

  async function hasCheckpoints(kind: "config" | "version") {
    await eventually("a checkpoint", async () => {
      const filter = `rw.checkpoint.${kind}.>`;
      const { state } = await rig.bus.jsm.streams.info("rw-CHECKPOINTS", {
        subjects_filter: filter,
      });
      return Object.keys(state.subjects ?? {}).length > 0;
    });
  }

  it("writes no version when the keeper starts on a wiped store", { tags: "core" }, async () => {
    const { keeper } = await running();
    await rig.end(keeper);
    await nats.kill();
    await nats.wipe();
    await rig.serverBack();
    const again = await rig.keeper(FAST);
    await rig.says(again, "");
    expect((await rig.bus.jsm.streams.info("rw-VERSIONS")).state.messages).toBe(0);
  });

  it("is not reported while a starting keeper reads a large commit", async () => {
    const { keeper } = await running();
    const files = Array.from({ length: 1000 }, (_, at) => serviceFile(`s${at}`, 80));
    expect((await rig.commit(files)).result.case).not.toBe("error");
    await rig.end(keeper);
    rig.lines.length = 0;
    await rig.says(await rig.keeper(FAST), "");
    expect(rig.lines.filter((line) => line.includes("the control plane is"))).toEqual([]);
  });

  it("begins when the store is wiped under a running keeper", { tags: "core" }, async () => {
    const { keeper, inputs } = await running();
    // The keeper remembers only a log whose inputs it has checked.
    await ask({ read: inputs });
    await nats.kill();
    await nats.wipe();
    await rig.serverBack();
    await rig.says(keeper, /names generation|CONFIG does not have it/);
    const refused = await rig.commit([serviceFile("web", 80)]);
    expect(refused.result).toMatchObject({ case: "error", value: { code: "held" } });
  });

  it("begins when CONFIG loses a commit that VERSIONS references, and needs accept-state to end", {
    tags: "core",
  }, async () => {
    const { keeper, inputs } = await running();
    await rig.end(keeper);
    await rig.bus.jsm.streams.delete("rw-CONFIG");
    const again = await rig.keeper(FAST);
    await rig.says(again, /names generation/);
    expect((await accept(1)).error?.code).toBe("conflict");
    const accepted = await accept(0);
    expect(accepted.error).toBeUndefined();
    expect(accepted.inputs?.generation).toBeGreaterThan(inputs.generation);
    await rig.says(again, "CONFIG has no commit");
    await rig.commit([serviceFile("web", 8443)]);
    await rig.says(again, "");
    const next = await rig.headInputs();
    expect(next.generation).toBeGreaterThan(inputs.generation);
    await renderer.emit({ inputs: inputsAt(next, 3), set: { [A]: body("10.0.0.2") } });
    await rig.hasSteps(A, "0>1", "1>2");
  });

  it("ends when CONFIG is restored", { tags: "core" }, async () => {
    const { keeper } = await running();
    await rig.end(keeper);
    await nats.kill();
    const copy = await nats.backup();
    await rig.serverBack();
    await rig.bus.jsm.streams.delete("rw-CONFIG");
    const again = await rig.keeper(FAST);
    await rig.says(again, /names generation/);
    await nats.kill();
    await nats.restore(copy);
    await rig.serverBack();
    await rig.says(again, "");
    await rig.hasSteps(A, "0>1");
  });

  it("begins when REGISTRY ends below a revision that VERSIONS references", {
    tags: "core",
  }, async () => {
    const { keeper, inputs } = await running();
    await rig.end(keeper);
    await rig.bus.jsm.streams.delete("KV_rw-REGISTRY");
    const again = await rig.keeper({ ...FAST, "checkpoint-look-ms": "100000" });
    await rig.says(again, /REGISTRY/);
    const accepted = await accept(1);
    expect(accepted.inputs?.generation).toBeGreaterThan(inputs.generation);
    await rig.says(again, "");
  });

  it("persists when a recreated REGISTRY grows past the referenced revision", {
    tags: "core",
  }, async () => {
    const { keeper } = await running();
    await hasCheckpoints("version");
    await hasCheckpoints("config");
    await rig.end(keeper);
    await rig.bus.jsm.streams.delete("KV_rw-REGISTRY");
    const again = await rig.keeper(FAST);
    await rig.says(again, /REGISTRY/);
    await rig.registryTo(40);
    await rig.says(again, /REGISTRY was recreated since/);
  });

  it("begins when the head commit's blob is lost, and ends with a later commit", {
    tags: "core",
  }, async () => {
    const { keeper } = await running();
    await rig.end(keeper);
    await rig.bus.jsm.streams.purge("rw-BLOBS");
    const again = await rig.keeper(FAST);
    await rig.says(again, /head commit 1 can't be read: blob .* is not stored/);
    await renderer.emit({ inputs: await rig.headInputs() });
    const response = await rig.commit([serviceFile("web", 444)]);
    expect(response.result.case).toBe("accepted");
    await rig.says(again, "");
  });

  it("is evaluated per request, from the caller's inputs and those in RENDERED", {
    tags: "core",
  }, async () => {
    const { inputs } = await running();
    const read = inputsAt(inputs, 10);
    const lost = { ...read, configSequence: 9n };
    expect(await ask({})).toBe("");
    expect(await ask({ read })).toBe("");
    expect(await ask({ read: lost })).toContain("names commit 9");
    expect(await ask({ read, rendered: lost })).toContain("RENDERED names commit 9");
    expect(await ask({ read: inputsAt(inputs, 21) })).toContain("REGISTRY ends at 20");
    expect(await ask({ read })).toBe("");
  });

  it("is not triggered by a new REGISTRY revision after a query for a higher one", {
    tags: "core",
  }, async () => {
    const { keeper, inputs } = await running({ ...FAST, "held-check-ms": "600000" });
    expect(await ask({ read: inputsAt(inputs, 1_000) })).toContain("REGISTRY ends at 20");
    await rig.registryTo(30);
    await renderer.emit({
      inputs: inputsAt(inputs, 30),
      set: { [A]: body("10.0.0.2") },
    });
    await rig.hasSteps(A, "0>1", "1>2");
    // The first commit triggers a re-evaluation. If that held the keeper, the second would be
    // refused.
    for (const port of [444, 445]) {
      expect((await rig.commit([serviceFile("web", port)])).result.case).toBe("accepted");
    }
    await rig.says(keeper, "");
  });

  it("lets accept-state release an agent that STATUS does not list yet", {
    tags: "core",
  }, async () => {
    const { inputs } = await running();
    expect((await accept(1, [inputs])).error?.message).toContain("nothing to accept");
    const ahead = { ...inputs, registryRevision: inputs.registryRevision + 1000n };
    expect((await accept(1, [ahead])).inputs?.generation).toBeGreaterThan(inputs.generation);
  });

  it("lets accept-state overrule commits known only to agents, even if one claims the maximum generation", {
    tags: "core",
  }, async () => {
    const { keeper, inputs } = await running();
    expect((await accept(1)).error?.code).toBe("refused");
    const lost: Inputs = create(InputsSchema, {
      generation: inputs.generation + 5n,
      configSequence: 9n,
      commitId: new Uint8Array(32).fill(7),
    });
    const page = create(StatusPageSchema, {
      gateway: "g",
      workloads: [
        { workload: A, inputs: lost },
        { workload: "liar", inputs: { ...lost, generation: 2n ** 64n - 1n } },
      ],
    });
    const payload = toBinary(StatusPageSchema, page);
    await rig.bus.nc.request(rig.bus.names.status("g", 0), payload, { timeout: 5_000 });
    const accepted = await accept(1);
    expect(accepted.inputs?.generation).toBeGreaterThan(inputs.generation + 5n);
    expect((await accept(1)).error?.code).toBe("refused");
    await rig.says(keeper, "");
  });
});
