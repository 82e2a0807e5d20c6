import { appendFileSync, existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../../support/plane/paths.ts";
import { chained } from "../../support/vitest/chained.ts";
import { LoopbackCluster } from "./loopback-cluster.ts";

describe("ringwall server replace", { timeout: 400_000 }, () => {
  chained();

  const cluster = new LoopbackCluster();
  const { A, B, C, D } = cluster.hosts;
  const read = (path: string) => readFileSync(join(cluster.directory, path), "utf8");
  const replace = (words: string) => cluster.shell.run(`ringwall server replace ${words}`);
  const findings = async () => (await cluster.doctor()).map(({ found }) => found).join("\n");

  beforeAll(async () => {
    await cluster.install();
    for (const host of [A, B, C]) cluster.startNats(host);
    cluster.startServices(B);
    await cluster.retry(`ringwall apply -f ${join(ROOT, "deploy/example/rules.yaml")} -m first`);
    await cluster.healthy();
    appendFileSync(
      join(cluster.directory, A, "control-plane.env"),
      "RINGWALL_ALERT_HOSTS=example.com\n",
    );
    appendFileSync(join(cluster.directory, A, "nats.conf"), "max_connections: 9000\n");
    await cluster.kill(A);
    rmSync(join(cluster.directory, A, "nats.pid"));
    await eventually("the loss", findings, (text) => text.includes(`${A} is down`), 100_000);
  }, 400_000);

  afterAll(() => cluster[Symbol.asyncDispose]());

  it.each([
    ['"$B" "$D"', 6, "can be replaced only while"],
    ['"$D" "$A"', 2, "is not a server of this cluster"],
    ['"$A" "$B"', 2, "is a server of this cluster already"],
    ['"$A" "$D" --dir nowhere', 2, "no folder of a cluster's server"],
  ])("changes nothing for %s", async (words, exitCode, message) => {
    const before = read("keys/nats/route.pem");
    const { code, stderr } = await replace(words);
    expect(stderr.replaceAll(/\s+/g, " ")).toContain(message);
    expect(code).toBe(exitCode);
    expect(read("keys/nats/route.pem")).toBe(before);
    expect(existsSync(join(cluster.directory, D))).toBe(false);
  });

  it("writes the new server's folder with the former one's options, and names what it leaves out", async () => {
    const { code, stderr } = await replace('"$A" "$D" --prepare');
    expect(code, stderr).toBe(0);
    expect(stderr.match(/(?<=not copied to the new server: ).*/g)).toEqual([
      "nats.conf: max_connections: 9000",
    ]);
    expect(read(`${D}/control-plane.env`)).toContain("RINGWALL_ALERT_HOSTS=example.com");
    for (const path of [`${B}/nats.conf`, `${C}/control-plane.env`, "keys/admin/context.json"]) {
      expect(read(path)).toContain(`//${D}:`);
      expect(read(path)).not.toContain(`//${A}:`);
    }
    for (const name of ["root", "admin"])
      expect(existsSync(join(cluster.directory, D, "keys", name))).toBe(false);
  });

  it("does not succeed before the new server runs, and doctor names the former one until then", async () => {
    const { code, stderr } = await replace('"$A" "$D" --wait 1');
    expect(stderr).toContain(`${D} has not joined`);
    expect(code).toBe(7);
    cluster.startNats(D);
    cluster.startServices(D);
    expect(await findings()).toContain(`${A} is down`);
  });

  it("ends with current replicas, so that the cluster survives another loss", async () => {
    expect(await cluster.must('ringwall server replace "$A" "$D" --wait 200')).toContain(
      "3 of 3 servers are current",
    );
    expect(await findings()).not.toMatch(/is down|is behind|one more failure/);
    await cluster.kill(B);
    await cluster.retry("ringwall token create --id web-1");
    expect(await cluster.must("ringwall history")).toContain("first");
  });

  it("reinstalls a server at its address, even without its folder", async () => {
    rmSync(join(cluster.directory, B), { recursive: true });
    await cluster.retry('ringwall server replace "$B" --prepare');
    expect((await replace('"$B" --wait 1')).code).toBe(7);
    cluster.startNats(B);
    expect(await cluster.must('ringwall server replace "$B" --wait 200')).toContain(
      "3 of 3 servers are current",
    );
  });

  it("replaces a server that still runs", async () => {
    await cluster.must('ringwall server replace "$C" "$E" --prepare');
    cluster.startNats(cluster.hosts.E);
    expect(await cluster.must('ringwall server replace "$C" "$E" --wait 200')).toContain(
      "3 of 3 servers are current",
    );
    await cluster.kill(C);
    await cluster.healthy();
  });
});
