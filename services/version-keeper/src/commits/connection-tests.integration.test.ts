import { type NatsServer, startNats } from "@ringwall/testkit";
import type { CommitResponse } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { Rig, type TestFile } from "../testing/rig.ts";

const TESTS = `kind: ConnectionTests
name: payments
tests:
  - from: role=web
    to: role=payments
    denied: [22/tcp]
`;
const tests: TestFile = {
  path: "tests/connection-tests/payments/connection-tests.yaml",
  text: TESTS,
};
const rules = (port: number): TestFile => ({
  path: "policy/ruleset/payments/ruleset.yaml",
  text: `kind: Ruleset
name: payments
scope: role=payments
rules:
  - peers: [{ workloads: role=web }]
    entries: [{ protocol: tcp, ports: ["${port}"] }]
`,
});
const label = (role: string): TestFile => ({
  path: "policy/inventory/pay-1/inventory.yaml",
  text: `kind: Inventory\nname: pay-1\nworkload: pay-1\nlabels: { role: ${role} }\n`,
});

const findings = ({ result, warnings }: CommitResponse) =>
  (result.case === "rejected" ? result.value.findings : warnings).map(
    ({ file, line, path, message }) => `${file}:${line} ${path}: ${message}`,
  );

describe("connection tests in the tree", () => {
  let nats: NatsServer;
  let rig: Rig;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());
  beforeEach(async () => {
    await nats.kill();
    await nats.wipe();
    await nats.restart();
    rig = await Rig.connect(nats);
    await rig.says(await rig.keeper(), "");
    await rig.register({ id: "web-1", labels: { role: "web" }, addresses: ["10.0.0.1"] });
    await rig.register({ id: "pay-1", labels: { role: "payments" }, addresses: ["10.0.0.2"] });
    await rig.commit([rules(8444), tests]);
  });
  afterEach(() => rig.close());

  it("reject a commit that breaks a test, and name the rule that causes it", async () => {
    const response = await rig.commit([rules(22)]);
    expect(response.result.case).toBe("rejected");
    expect(findings(response)).toEqual([
      'core/tests/connection-tests/payments/connection-tests.yaml:6 tests[0].denied[0]: 22/tcp passes from web-1 to pay-1: allowed by ruleset "payments" rule 1',
    ]);
  });

  it("reject a commit after which a test matches no workload", async () => {
    const response = await rig.commit([label("pay")]);
    expect(response.result.case).toBe("rejected");
    expect(findings(response)[0]).toContain("no workload matches role=payments");
  });

  it("can be overridden with a reason, and only warn about tests that already fail", async () => {
    await rig.commit([rules(22)], { override: "the old console needs it until May" });
    expect((await rig.commits())[0]?.override).toBe("the old console needs it until May");
    const later = await rig.commit([label("payments")], { override: "not needed" });
    expect(later.result.case).toBe("accepted");
    expect(findings(later)[0]).toContain("22/tcp passes");
    expect((await rig.commits())[0]?.override).toBe("");
  });
});
