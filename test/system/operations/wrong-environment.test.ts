import { createTestPerson } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const MISMATCH = 'serves environment "prod", not "staging"';

let plane: ControlPlane;

const run = (environment: string, ...args: string[]) =>
  plane.ringwall(["--env", environment, ...args]);

beforeAll(async () => {
  plane = await ControlPlane.start({ separate: true });
  await plane.ready();
}, 240_000);

afterAll(() => plane?.[Symbol.asyncDispose]());

it("checks --env for a role that may not read the configuration", async () => {
  const folder = await createTestPerson(plane.nats.url, "probe", "monitor");
  const check = ["--context", folder, "status", "--check"];
  const refused = await run("staging", ...check);
  expect(refused).toMatchObject({ code: 6, stdout: "" });
  expect(refused.stderr).toContain(MISMATCH);
  expect(await run("prod", ...check)).toMatchObject({ code: 0, stderr: "" });
});

describe.each(["freeze", "kill"] as const)("after a %s of the version-keeper", (fault) => {
  beforeAll(() => plane.process("version-keeper")[fault]());

  it("creates a join token only in the environment that --env names", async () => {
    const refused = await run("staging", "token", "create", "--id", `wrong-${fault}`);
    expect(refused).toMatchObject({ code: 6, stdout: "" });
    expect(refused.stderr).toContain(MISMATCH);
    expect(await run("prod", "token", "create", "--id", `right-${fault}`)).toMatchObject({
      code: 0,
    });
    const tokens = await plane.must(["token", "list"]);
    expect(tokens).toContain(`right-${fault}`);
    expect(tokens).not.toContain(`wrong-${fault}`);
  });
});

describe("without any service", () => {
  beforeAll(() => plane.stop());

  it("still reports the outage", async () => {
    const { code, stderr } = await run("prod", "status");
    expect(code).toBe(4);
    expect(stderr).toContain("no control plane service is responding");
  });

  it("still creates the streams, and warns that --env was not checked", async () => {
    const { code, stderr } = await run("prod", "topology", "apply");
    expect(code).toBe(0);
    expect(stderr).toContain("cannot check --env prod");
  });
});
