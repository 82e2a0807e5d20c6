// What the CLI says and refuses about SSH, with real agents and their default settings.
import { EXIT_CODES } from "@ringwall/cli";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { DEADLINE_MS, Lab } from "../../support/lab/lab.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const allow = (name, peer, port) =>
  `{ kind: Ruleset, name: ${name}, scope: role=db, rules: [{ name: in, peers: [${peer}], ports: [${port}] }] }`;
const SSH = allow("ssh", "role=bastion", 22);
const DENY =
  "{ kind: Ruleset, name: guard, tier: admin, scope: role=db, rules: [{ name: no-web, action: deny, peers: [role=web], entries: [any] }] }";
const LOST = "fewer sources reach 22/tcp on db";

kernelSuite("a fallback port", () => {
  chained();
  let lab: Lab;
  const run = async (line, stdin = "") => {
    const { code, stdout, stderr } = await lab.plane.ringwall(line.split(" "), stdin);
    return { code, text: stdout + stderr };
  };
  const expectRefused = async (line, stdin = "", advice = "--confirm-within 10m") => {
    const { code, text } = await run(line, stdin);
    expect(code, text).toBe(EXIT_CODES.refused);
    expect(text).toContain(LOST);
    expect(text).toContain(advice);
    expect(text.includes("--confirm-within")).toBe(advice !== "--override");
  };

  beforeAll(async () => {
    lab = await Lab.start({
      hosts: {
        db: { labels: "role=db", agent: { args: ["--flow-interval-ms", "1000"] } },
        bastion: { labels: "role=bastion" },
        web: { labels: "role=web" },
      },
      ports: [22, 5432].map((port) => ({ protocol: "tcp", port })),
      documents: allow("db", "role=web", 5432),
    });
  }, 300_000);
  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("stays open when a host is enforced, as the preview, explain, the matrix and a snapshot say", async () => {
    expect(await run("mode db enforced --wait")).toMatchObject({
      code: 0,
      text: expect.stringContaining("except 0.0.0.0/0, ::/0 on tcp/22"),
    });
    expect(await lab.probe("bastion", "db", 22, ANSWER_MS)).toBe("open");
    await lab.apply(
      "{ kind: ConnectionTests, name: t, tests: [{ from: web, to: db, denied: [22/tcp] }] }",
    );
    const estate = lab.file("fleet.estate");
    await lab.ringwall(`get workloads --export ${estate}`);
    expect(await lab.json("explain bastion db 22/tcp")).toMatchObject({ by: "fallback" });
    expect((await run("matrix")).text).toMatch(/\(anyone\) +db +all +22\/tcp \(fallback\)/);
    expect((await run(`test --estate ${estate}`)).text).toContain("it is a fallback port of db");
  });

  it("gets a suggested rule, with a note that it ends the fallback", async () => {
    const call = () =>
      lab.probe("bastion", "db", 22, ANSWER_MS).then(() => lab.ringwall("flows role=db"));
    await eventually(
      "the flow",
      call,
      (text) => /bastion +db +22\/tcp.*fallback/.test(text),
      DEADLINE_MS,
    );
    expect((await run("suggest role=db")).text).toMatch(
      /role=bastion.*22.*ends their fallback.*22\/tcp on db/s,
    );
  });

  it("needs a deadline for a deny rule, and for the first rule that lists it", async () => {
    await expectRefused("apply -", DENY);
    await expectRefused("apply -", SSH);
    expect((await run("apply - --dry-run", SSH)).text).toContain(LOST);
    expect((await run("apply - --confirm-within 10m --wait", SSH)).code).toBe(0);
    expect(await lab.probe("web", "db", 22)).toBe("silent");
    expect(await lab.probe("bastion", "db", 22, ANSWER_MS)).toBe("open");
    await lab.ringwall("confirm");
    expect((await run("explain web db 22/tcp")).text).toContain("ssh/in lists it");
  });

  it("needs nothing for changes that leave it as it is, or widen it", async () => {
    expect((await run("apply -", allow("db", "role=bastion", 5432))).code).toBe(0);
    expect((await run("label web team=shop")).code).toBe(0);
    expect((await run("apply -", allow("more", "10.9.0.0/24", 22))).code).toBe(0);
  });

  it("is guarded in every command that takes a source away", async () => {
    await expectRefused("label bastion role=other");
    await expectRefused("delete ruleset more", "", "--override");
    await expectRefused(`workload admit bastion role=other --replace`, "", "--override");
    const { commits } = await lab.json("history");
    await expectRefused(`rollback --commit ${commits[0].sequence} --yes`);
    await lab.ringwall("mode db visibility");
    await expectRefused("mode db enforced");
    expect((await run("mode db enforced --override audit --wait")).code).toBe(0);
  });

  it("is cut by a quarantine, which says so and needs no deadline", async () => {
    const { code, text } = await run("quarantine db --wait");
    expect([code, text]).toEqual([
      0,
      expect.stringMatching(/SSH and other fallback ports.*tcp\/22/s),
    ]);
    expect(await lab.probe("bastion", "db", 22)).toBe("silent");
    expect((await run("quarantine db --release --wait")).code).toBe(0);
    expect(await lab.probe("bastion", "db", 22, ANSWER_MS)).toBe("open");
  });

  it("stays closed when the listing rule loses its last peer", async () => {
    await lab.ringwall("delete ruleset more --override test");
    await lab.ringwall("label bastion role=other --override test --wait");
    for (const from of ["web", "bastion"]) expect(await lab.probe(from, "db", 22)).toBe("silent");
  });
});
