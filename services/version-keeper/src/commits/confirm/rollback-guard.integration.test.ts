import { Content, writeLedger } from "@ringwall/declared/ledger";
import { keysIn } from "@ringwall/keys";
import { createTestPerson, eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { type CommitResponse, Layer } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Rig, serviceFile, type TestFile } from "../../testing/rig.ts";

const LONG = { confirmWithinMs: 600_000 };

const unit = (name: string, fields: string): TestFile => ({
  path: `policy/inventory/${name}/inventory.yaml`,
  text: `kind: Inventory\nname: ${name}\n${fields}\n`,
});
const mode = (value: string) => unit("db", `workload: db\nmode: ${value}`);
const group: TestFile = {
  path: "policy/address-group/vendor/address-group.yaml",
  text: "kind: AddressGroup\nname: vendor\ncidrs: [192.0.2.0/24]\n",
};
const ruleset = (name: string, peer: string, service = "web"): TestFile => ({
  path: `policy/ruleset/${name}/ruleset.yaml`,
  text: `kind: Ruleset\nname: ${name}\nscope: role=db\nrules:\n  - peers: [{${peer}}]\n    services: [${service}]\n`,
});
const usesGroup = ruleset("mine", "addressGroup: vendor");

const outcome = ({ result }: CommitResponse): string =>
  result.case === "error" ? `${result.value.code}: ${result.value.message}` : `${result.case}`;

describe("commits while a rollback is pending", () => {
  let nats: NatsServer;
  let operator: Rig;
  let author: Rig;
  beforeEach(async () => {
    nats = await startNats();
    operator = await Rig.connect(nats);
    await operator.says(await operator.keeper(), "");
    const keys = keysIn(await createTestPerson(nats.url, "ann", "author"));
    author = await Rig.connect(nats, { url: nats.url, keys });
    await accept(operator, [mode("enforced"), serviceFile("web", 443), serviceFile("old", 80)]);
  });
  afterEach(async () => {
    await author.close();
    await operator.close();
    await nats.stop();
  });

  async function accept(rig: Rig, ...commit: Parameters<Rig["commit"]>): Promise<void> {
    expect((await rig.commit(...commit)).result).toMatchObject({ case: "accepted" });
  }

  /** Lets the deadline pass, and returns the paths of the files after the rollback. */
  async function awaitRollback(): Promise<string[]> {
    await operator.skipAhead(LONG.confirmWithinMs);
    const isRolledBack = async () => (await operator.tree()).waiting === undefined;
    await eventually("the commit is rolled back", isRolledBack, Boolean, 30_000);
    return (await operator.tree()).files.map(({ path }) => path);
  }

  async function commitLedger(rig: Rig, ledger: Content, repo = "g"): Promise<string> {
    const request = {
      expectedParent: (await rig.headInputs()).commitId,
      environment: "prod",
      ledgerSha256: await rig.blob(ledger.bytes),
      repo,
    };
    return outcome(await rig.call("config.commit", request));
  }

  it("refuses everybody's commit that would keep something from the rollback", async () => {
    await operator.register({ id: "db", labels: { role: "db" }, addresses: ["10.0.0.2"] });
    await operator.register({ id: "api", labels: { role: "api" }, addresses: ["10.0.0.3"] });
    const theirs = ruleset("theirs", "addressGroup: vendor");
    await accept(operator, [ruleset("edited", "cidr: 10.0.0.0/8", "old")]);
    const edits = [ruleset("edited", "cidr: 10.0.0.0/8"), serviceFile("web", 8443)];
    const apis = unit("apis", "selector: role=api\nmode: enforced\nlabels: {zone: a}");
    await accept(operator, [mode("visibility"), apis, group, theirs, ...edits], LONG);
    const head = await operator.headInputs();
    const api = (fields: string) => unit("api", `workload: api\n${fields}`);
    const blocking: [Rig, TestFile, string][] = [
      [operator, unit("db", "workload: db\nlabels: {rack: r7}"), "rollback of inventory db"],
      [operator, { ...mode("visibility"), layer: Layer.ENVIRONMENT }, "rollback of inventory db"],
      [operator, { path: theirs.path }, "rollback of ruleset theirs"],
      [operator, api("mode: enforced"), "restores on api"],
      [operator, api("labels: {zone: a}"), "restores on api"],
      [operator, ruleset("mine", "cidr: 10.1.0.0/16"), "use service web"],
      [author, ruleset("mine", "addressGroup: vendor", "old"), "use address group vendor"],
      [author, { path: serviceFile("old", 80).path }, "needs service old"],
    ];
    for (const [rig, file, reason] of blocking) {
      for (const options of [{}, { dryRun: true }, { override: "urgent" }]) {
        expect(outcome(await rig.commit([file], options))).toMatch(
          new RegExp(`^refused: commit 3 by .*${reason}.*ringwall confirm.*confirm --reject`),
        );
      }
    }
    expect(await operator.headInputs()).toEqual(head);
    await accept(operator, [
      api("labels: {rack: r7}"),
      ruleset("other", "cidr: 10.1.0.0/16", "old"),
    ]);
    await accept(operator, [], { confirms: head.commitId });
    await accept(author, [usesGroup]);
  });

  it("refuses a ledger that is invalid or comes without its repo's name, and rolls back", async () => {
    const ledger = (runId: string) =>
      writeLedger({ gateway: "g", mode: "prod", renderSha256: "0".repeat(64), runId, files: [] });
    expect(await commitLedger(operator, ledger("first"))).toBe("accepted");
    await accept(author, [group], LONG);
    expect(await commitLedger(author, Content.ofText("{"))).toMatch(/^invalid: /);
    expect(await commitLedger(author, ledger("second"), "")).toMatch(/^invalid: /);
    expect(await commitLedger(author, ledger("second"))).toBe("accepted");
    expect(await awaitRollback()).not.toContain(group.path);
  });

  it("restores the mode despite an author's test that the rollback breaks", async () => {
    await operator.register({ id: "db", labels: { role: "db" }, addresses: ["10.0.0.2"] });
    const digest = async () =>
      (await operator.tree()).files.find(({ path }) => path === mode("").path)?.sha256;
    const enforced = await digest();
    const opens = ruleset("theirs", "addressGroup: vendor");
    await accept(operator, [mode("visibility"), group, opens], LONG);
    const test = {
      path: "tests/connection-tests/vendor/connection-tests.yaml",
      text: "kind: ConnectionTests\nname: vendor\ntests:\n  - from: 192.0.2.0/24\n    to: role=db\n    allowed: [443/tcp]\n",
    };
    await accept(author, [test]);
    await awaitRollback();
    expect(await digest()).toEqual(enforced);
  });
});
