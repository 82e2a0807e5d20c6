import { joinHost } from "@ringwall/bus/client";
import { parseJoinToken } from "@ringwall/keys";
import { partitionOf } from "@ringwall/streams";
import { WorkloadSource } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BusOperator } from "../../../packages/operator/cli/src/connection/bus-operator.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { chained } from "../../support/vitest/chained.ts";

const WAIT = { timeout: 100_000, interval: 250 };
const BOTH = ["shop/api", "shop/db"];

// No agent runs, so nothing is ever reported twice.
describe("the list of a host's services", { timeout: 240_000 }, () => {
  chained();

  let plane: ControlPlane;
  let token: string;
  let speaker: string;

  const must = (line: string) => plane.must(line.split(" "));
  const view = async (id: string) =>
    JSON.parse(await must(`get workloads ${id} --json`)).workloads[0];
  const served = (id: string) => view(id).then(({ services }) => services, String);
  const join = async () => {
    const login = await joinHost({ text: parseJoinToken(token), workloads: ["hv"] });
    speaker = login.key.publicKey;
  };
  const report = (id: string, address: string) =>
    new BusOperator(plane.bus).call(
      "workload.report",
      { id, source: WorkloadSource.AGENT, speaker, services: BOTH, addresses: [address] },
      { partition: partitionOf(id) },
    );

  beforeAll(async () => {
    plane = await ControlPlane.start();
  }, 240_000);

  afterAll(() => plane?.close(), 60_000);

  it("comes from its token, and is shown", async () => {
    token = await must(
      "token create --id hv --replace --uses 2 --namespace shop --labels role=hv --services shop/api,shop/web",
    );
    await join();
    await report("hv", "10.0.0.1");
    expect(await view("hv")).toMatchObject({
      services: ["shop/api"],
      allowedServices: ["shop/api", "shop/web"],
      withheldServices: ["shop/db"],
    });
    expect(await must("get workloads hv")).toMatch(/may serve +shop\/api shop\/web; not shop\/db/);
    expect(await must("get endpoints")).toContain("hv: shop/db may not be served");
    expect(await must("token list")).toContain("shop/api shop/web");
    await expect
      .poll(() => must("audit --json"), WAIT)
      .toContain("for hv, services shop/api shop/web");
  });

  it.each([
    ["token create --id x --services any", 2],
    ["workload admit hv --services none shop/api", 2],
    ["token create --id x --services api", 3],
    ["workload admit hv --services shop/db role=web", 3],
  ])("is not changed by `%s`", async (line, code) => {
    expect(await plane.ringwall(line.split(" "))).toMatchObject({ code, stdout: "" });
    expect(await served("hv")).toEqual(["shop/api"]);
  });

  it("is required with a token's namespace, and is empty for nodes", async () => {
    const { code, stdout, stderr } = await plane.ringwall(
      "token create --id x --namespace shop".split(" "),
    );
    expect([code, stdout]).toEqual([3, ""]);
    expect(stderr).toMatch(/add\s+--services\s+shop\/NAME,\s+--services\s+'shop\/\*'/);
    await must("token create --ids * --namespace nodes --service-account ringwall/agent");
    const { tokens } = JSON.parse(await must("token list --json"));
    expect(tokens).not.toContainEqual(expect.objectContaining({ ids: ["x"] }));
    expect(tokens).toContainEqual(expect.objectContaining({ ids: ["*"], allowedServices: [] }));
  });

  it("changes at once, also for a guest, and the old token does not change it back", async () => {
    await must("workload admit vm --host hv --namespace shop --services any");
    await report("vm", "10.0.0.2");
    expect(await served("vm")).toEqual(["shop/api"]);
    expect(await must("workload admit hv --services shop/db")).toContain("may serve: shop/db");
    await expect.poll(() => served("vm"), WAIT).toEqual(["shop/db"]);
    await join();
    expect(await view("hv")).toMatchObject({ services: ["shop/db"], labels: [{ value: "hv" }] });
    await must("workload admit hv --services any");
    expect(await served("hv")).toEqual(BOTH);
    await expect.poll(() => served("vm"), WAIT).toEqual(BOTH);
    await expect.poll(() => must("audit --json"), WAIT).toContain("hv, services any");
  });

  it("stays narrowed when an older store is restored", async () => {
    await plane.nats.kill();
    const copy = await plane.nats.backup();
    await plane.nats.restart();
    await plane.answering();
    await must("workload admit hv --services none");
    await plane.stop();
    await plane.nats.kill();
    await plane.nats.restore(copy);
    await plane.nats.restart();
    await plane.startAll();
    await expect.poll(() => Promise.all(["hv", "vm"].map(served)), WAIT).toEqual([[], []]);
  });
});
