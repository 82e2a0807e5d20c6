import { keysIn } from "@ringwall/keys";
import { createTestPerson, type NatsServer, startNats } from "@ringwall/testkit";
import { type CommitResponse, Layer } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Rig, serviceFile, type TestFile } from "../testing/rig.ts";

const RULE_ID = "7f1c8e52-3b1a-4c55-9d0e-2a6b4f8c1d37";
const LONG = { confirmWithinMs: 600_000 };

const group = (name: string, cidr = "10.9.0.0/16"): TestFile => ({
  path: `policy/address-group/${name}/address-group.yaml`,
  text: `kind: AddressGroup\nname: ${name}\ncidrs: [${cidr}]\n`,
});
const ruleset = (name: string, body: string): TestFile => ({
  path: `policy/ruleset/${name}/ruleset.yaml`,
  text: `kind: Ruleset\nname: ${name}\nscope: role=db\n${body}\n`,
});
const ALLOW = "rules: [{peers: [{addressGroup: office}], services: [web]}]";
const GUARD = ruleset(
  "guard",
  `tier: admin\noutbound: [{id: ${RULE_ID}, action: deny, peers: [{addressGroup: lab}], services: [ssh]}]`,
);
const overlay = (file: TestFile): TestFile => ({ ...file, layer: Layer.ENVIRONMENT });
const removal = ({ text: _text, ...file }: TestFile): TestFile => file;
const HIDDEN = ruleset(
  "hidden",
  "tier: baseline\nrules: [{peers: [{addressGroup: tunnels}], entries: [{protocol: gre}]}]",
);
const FOLLOW: TestFile = {
  path: "policy/kubernetes-policies/k/kubernetes-policies.yaml",
  text: "kind: KubernetesPolicies\nname: k\nscope: kubernetes.io/namespace=*\n",
};
const TREE = [
  GUARD,
  HIDDEN,
  overlay(ruleset("hidden", ALLOW)),
  ruleset("app", ALLOW),
  overlay(ruleset("app", ALLOW)),
  group("lab"),
  group("office"),
  group("tunnels"),
  serviceFile("ssh", 22),
  serviceFile("web", 443),
];

const outcome = ({ result }: CommitResponse): string =>
  result.case === "error" ? `${result.value.code}: ${result.value.message}` : `${result.case}`;

describe("tiered rulesets", () => {
  let nats: NatsServer;
  let operator: Rig;
  let author: Rig;
  beforeAll(async () => {
    nats = await startNats();
    const connect = async (name: string, role: "author" | "operator") =>
      Rig.connect(nats, {
        url: nats.url,
        keys: keysIn(await createTestPerson(nats.url, name, role)),
      });
    [operator, author] = [await connect("olga", "operator"), await connect("ann", "author")];
    await operator.says(await operator.keeper(), "");
    expect(outcome(await operator.commit(TREE))).toBe("accepted");
  });
  afterAll(async () => {
    await author.close();
    await operator.close();
    await nats.stop();
  });

  it.each<[string, TestFile[], string]>([
    ["create one", [ruleset("new", `tier: baseline\n${ALLOW}`)], "baseline-tier ruleset new"],
    ["disable one", [{ ...GUARD, text: `${GUARD.text}enabled: false\n` }], "ruleset guard"],
    ["delete one", [removal(GUARD)], "ruleset guard"],
    ["remove its tier", [ruleset("guard", ALLOW)], "ruleset guard"],
    ["overlay one", [overlay(ruleset("guard", ALLOW))], "ruleset guard"],
    ["uncover one", [removal(overlay(HIDDEN))], "ruleset hidden"],
    ["change one under an overlay", [ruleset("hidden", ALLOW)], "ruleset hidden"],
    ["add one under an overlay", [ruleset("app", `tier: admin\n${ALLOW}`)], "ruleset app"],
    ["edit its address group", [group("lab", "192.0.2.0/24")], "address group lab, which"],
    ["edit the group of a hidden one", [group("tunnels", "192.0.2.0/24")], "ruleset hidden"],
    ["overlay its service", [overlay(serviceFile("ssh", 23))], "service ssh, which"],
    ["follow a cluster's policies", [FOLLOW], "KubernetesPolicies document k"],
    ["delete the whole tree", TREE.map(removal), "-tier ruleset"],
  ])("let an operator, but not an author, %s", async (_title, files, named) => {
    const head = await operator.headInputs();
    for (const options of [{ dryRun: true }, { override: "urgent" }]) {
      expect(outcome(await author.commit(files, options))).toMatch(
        new RegExp(`^denied: ann is author and may not change .*${named}`),
      );
    }
    expect(await operator.headInputs()).toEqual(head);
    expect(outcome(await operator.commit(files, { dryRun: true }))).toBe("accepted");
  });

  it("do not let an author take over a rule by its id", async () => {
    const rule = `{id: ${RULE_ID}, peers: [{addressGroup: lab}], services: [ssh]}`;
    for (const list of ["rules", "outbound"]) {
      expect(outcome(await author.commit([ruleset("a", `${list}: [${rule}]`)]))).toBe("rejected");
    }
  });

  it("leave an author free to commit and confirm everything else", async () => {
    const files = [
      GUARD,
      ruleset("app", "outbound: [{peers: [{addressGroup: lab}], services: [ssh]}]"),
      group("office", "10.8.0.0/16"),
      serviceFile("web", 8443),
    ];
    expect(outcome(await author.commit(files, LONG))).toBe("accepted");
    const { commitId } = await author.headInputs();
    expect(outcome(await author.commit([], { confirms: commitId }))).toBe("accepted");
  });

  it("stay protected while their deletion awaits confirmation", async () => {
    expect(outcome(await operator.commit([removal(GUARD)], LONG))).toBe("accepted");
    const confirms = (await operator.headInputs()).commitId;
    expect(outcome(await author.commit([], { confirms }))).toMatch(/^denied: .*a tiered ruleset/);
    const edits = [ruleset("guard", ALLOW), group("lab", "192.0.2.0/24")];
    for (const file of edits) expect(outcome(await author.commit([file]))).toMatch(/^denied: /);
    expect(outcome(await operator.commit([], { confirms }))).toBe("accepted");
    expect(outcome(await author.commit(edits))).toBe("accepted");
  });
});
