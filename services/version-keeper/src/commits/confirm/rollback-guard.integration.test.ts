import { Content, writeLedger } from "@ringwall/declared/ledger";
import { keysIn } from "@ringwall/keys";
import { createTestPerson, eventually, type NatsServer, startNats } from "@ringwall/testkit";
import type { CommitResponse } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Rig, serviceFile, type TestFile } from "../../testing/rig.ts";

const LONG = { confirmWithinMs: 600_000 };

const mode = (value: string): TestFile => ({
  path: "policy/inventory/db/inventory.yaml",
  text: `kind: Inventory\nname: db\nworkload: db\nmode: ${value}\n`,
});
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

  it("refuses an author's commit that would block the rollback, until it is confirmed", async () => {
    const theirs = ruleset("theirs", "addressGroup: vendor");
    const before = ruleset("edited", "cidr: 10.0.0.0/8", "old");
    await accept(operator, [before]);
    const edited = ruleset("edited", "cidr: 10.0.0.0/8");
    await accept(operator, [mode("visibility"), group, theirs, edited], LONG);
    const head = await operator.headInputs();
    const blocking: [TestFile, string][] = [
      // The rollback deletes the group that the new rule uses.
      [usesGroup, "vendor"],
      // The rollback keeps an edited file, but deletes the group that the file uses.
      [ruleset("theirs", "addressGroup: vendor", "old"), "vendor"],
      // The rollback restores a rule that uses the deleted service.
      [{ path: serviceFile("old", 80).path }, "old"],
    ];
    for (const [file, name] of blocking) {
      for (const options of [{}, { dryRun: true }, { override: "urgent" }]) {
        expect(outcome(await author.commit([file], options))).toMatch(
          new RegExp(`^refused: commit 3 awaits confirmation.*"${name}".*ask an operator`),
        );
      }
    }
    expect(await operator.headInputs()).toEqual(head);
    await accept(operator, [usesGroup], { dryRun: true });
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

  it("lets an author block the rollback of a commit that an author may confirm", async () => {
    const unused = serviceFile("unused", 8080);
    await accept(operator, [group, unused], LONG);
    await accept(author, [usesGroup]);
    const paths = await awaitRollback();
    expect(paths).toEqual(expect.arrayContaining([group.path, usesGroup.path]));
    expect(paths).not.toContain(unused.path);
  });

  it("restores the mode despite an author's edit and a test that the rollback breaks", async () => {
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
    const files = [test, { ...group, text: `${group.text}# edited\n` }];
    await accept(author, files);
    await awaitRollback();
    expect(await digest()).toEqual(enforced);
  });
});
