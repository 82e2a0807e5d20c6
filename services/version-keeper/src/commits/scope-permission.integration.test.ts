import { type AuthorScope, keysIn } from "@ringwall/keys";
import { createTestPerson, type NatsServer, startNats } from "@ringwall/testkit";
import { type CommitResponse, Layer } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Rig, serviceFile, type TestFile } from "../testing/rig.ts";

const LONG = { confirmWithinMs: 600_000 };

const file = (kind: string, type: string, name: string, body: string): TestFile => ({
  path: `${kind === "ConnectionTests" ? "tests" : "policy"}/${type}/${name}/${type}.yaml`,
  text: `kind: ${kind}\nname: ${name}\n${body}\n`,
});
const ruleset = (name: string, scope: string, services = "https", more = ""): TestFile =>
  file(
    "Ruleset",
    "ruleset",
    name,
    `scope: ${scope}\nrules: [{peers: [{cidr: 10.0.0.0/8}], services: [${services}]}]\n${more}`,
  );
const group = (name: string, cidr: string): TestFile =>
  file("AddressGroup", "address-group", name, `cidrs: [${cidr}]`);
const route = (name: string, to: string, split = to): TestFile =>
  file(
    "TrafficRoute",
    "traffic-route",
    name,
    `sources: [{service: "*"}]\ndestinations: [{service: "${to}"}]\nsplit: [{weight: 1, tags: {service: "${split}"}}]`,
  );
const tests = (from: string, to: string): TestFile =>
  file(
    "ConnectionTests",
    "connection-tests",
    "t",
    `tests: [{from: ${from}, to: ${to}, denied: [22/tcp]}]`,
  );
const overlay = (each: TestFile): TestFile => ({ ...each, layer: Layer.ENVIRONMENT });
const removal = ({ text: _text, ...each }: TestFile): TestFile => each;

const SHOP = ruleset("shop", "team=shop", "https, postgres");
const SEARCH = ruleset("search", "team=search", "https, index");
const COVER = overlay(ruleset("covered", "team=search"));
const TREE = [
  SHOP,
  SEARCH,
  ruleset("covered", "team=shop", "legacy"),
  COVER,
  route("shop-api", "shop/api"),
  group("spare", "10.9.0.0/16"),
  serviceFile("https", 443),
  serviceFile("postgres", 5432),
  serviceFile("index", 9200),
  serviceFile("legacy", 23),
];

const outcome = ({ result }: CommitResponse): string =>
  result.case === "error" ? `${result.value.code}: ${result.value.message}` : `${result.case}`;

describe("an author with a scope", () => {
  let nats: NatsServer;
  let operator: Rig;
  let search: Rig;
  let shop: Rig;
  let cluster: Rig;
  const must = async (rig: Rig, ...given: Parameters<Rig["commit"]>): Promise<void> =>
    expect(outcome(await rig.commit(...given))).toBe("accepted");
  async function decide(rig: Rig, verdict: "confirms" | "rejects"): Promise<string> {
    const { commit, waiting } = await rig.tree();
    const request = {
      expectedParent: commit?.inputs?.commitId ?? new Uint8Array(),
      environment: "prod",
      message: verdict,
      [verdict]: waiting?.commit?.inputs?.commitId,
    };
    return outcome(await rig.call("config.commit", request));
  }

  beforeAll(async () => {
    nats = await startNats();
    const connect = async (name: string, scope?: AuthorScope): Promise<Rig> => {
      const folder = await createTestPerson(nats.url, name, scope ? "author" : "operator", scope);
      return Rig.connect(nats, { url: nats.url, keys: keysIn(folder) });
    };
    operator = await connect("olga");
    search = await connect("search", { selector: "team=search", namespaces: ["search"] });
    shop = await connect("shop", { selector: "team=shop", namespaces: [] });
    cluster = await connect("pay", { selector: "kubernetes.io/namespace=pay", namespaces: [] });
    await operator.says(await operator.keeper(), "");
    await must(operator, TREE);
  });
  afterAll(async () => {
    for (const rig of [search, shop, cluster, operator]) await rig.close();
    await nats.stop();
  });

  it.each<[string, TestFile[], string]>([
    ["add rules for another team", [ruleset("new", "team=shop")], "whose scope is team=shop"],
    ["select two teams", [ruleset("new", "team=search|shop")], "ruleset new"],
    ["select by another label", [ruleset("new", "role=db")], "ruleset new"],
    ["widen its own ruleset", [ruleset("search", "team=*")], "ruleset search"],
    ["take over a ruleset", [ruleset("shop", "team=search")], "ruleset shop"],
    ["delete a ruleset", [removal(SHOP)], "ruleset shop"],
    ["hide a ruleset", [overlay(ruleset("shop", "team=search"))], "ruleset shop"],
    ["uncover a ruleset", [removal(COVER)], "ruleset covered"],
    ["replace a hidden ruleset", [ruleset("covered", "team=search")], "ruleset covered"],
    ["store a hidden ruleset", [overlay(SEARCH), ruleset("search", "team=shop")], "ruleset search"],
    ["store an invalid hidden file", [overlay(SEARCH), { ...SEARCH, text: "[" }], "can't be read"],
    ["add a tier", [ruleset("new", "team=search", "https", "tier: admin")], "admin-tier"],
    ["edit another team's service", [serviceFile("postgres", 1)], "which ruleset shop uses"],
    ["edit a shared service", [serviceFile("https", 1)], "service https"],
    ["overlay a service", [overlay(serviceFile("postgres", 1))], "service postgres"],
    ["edit a hidden ruleset's service", [serviceFile("legacy", 1)], "ruleset covered uses"],
    ["edit an unused group", [group("spare", "0.0.0.0/0")], "someone else wrote"],
    ["delete an unused group", [removal(group("spare", ""))], "someone else wrote"],
    ["route another namespace", [route("new", "shop/api", "search/api")], '"shop/api"'],
    ["route every service", [route("new", "*", "search/api")], '"*"'],
    ["route into another namespace", [route("new", "search/api", "shop/db")], '"shop/db"'],
    ["take over a route", [route("shop-api", "search/api")], "traffic route shop-api"],
    [
      "add an inventory",
      [file("Inventory", "inventory", "i", "selector: team=search\nmode: simulation")],
      "labels and modes",
    ],
    ["add an alert sink", [file("AlertSink", "alert-sink", "a", "url: secret:a")], "no scope"],
    ["add another file", [{ path: "notes/a/b/c.txt", text: "x" }], "no scope"],
    ["test another team's workloads", [tests("team=search", "team=shop")], "tests[0]"],
    ["test calls from another team", [tests("team=shop", "team=search")], "tests[0]"],
    ["test calls from a network", [tests("10.0.0.0/8", "team=search")], "tests[0]"],
  ])("may not %s", async (_title, files, named) => {
    const head = await operator.headInputs();
    const refusal = outcome(await search.commit(files, { override: "urgent" }));
    expect(refusal).toMatch(/^denied: search /);
    expect(refusal).toContain(named);
    expect(await operator.headInputs()).toEqual(head);
    await must(operator, files, { dryRun: true, override: "urgent" });
  });

  it.each<[string, TestFile[]]>([
    ["narrow its ruleset", [ruleset("search", "team=search role=db")]],
    ["overlay its ruleset", [overlay(ruleset("search", "team=search"))]],
    ["use another team's service", [ruleset("new", "team=search", "postgres")]],
    ["edit the service that only it uses", [serviceFile("index", 9300)]],
    ["delete its ruleset and service", [removal(SEARCH), removal(serviceFile("index", 1))]],
    ["route its namespace", [route("new", "search/api", "search/next")]],
    ["test its own workloads", [tests("team=search role=web", "team=search")]],
    ["test calls from outside", [tests("outside", "team=search")]],
  ])("may %s", (_title, files) => must(search, files, { dryRun: true }));

  it("routes the namespace that its selector covers", async () => {
    await must(cluster, [route("new", "pay/api")], { dryRun: true });
    expect(outcome(await shop.commit([route("new", "shop/db")]))).toMatch(/^denied: /);
  });

  it("keeps an unused definition that it wrote, until another team uses it", async () => {
    await must(search, [serviceFile("mine", 1)]);
    expect(outcome(await shop.commit([serviceFile("mine", 2)]))).toMatch(/^denied: /);
    await must(search, [serviceFile("mine", 2)]);
    await must(shop, [ruleset("user", "team=shop", "mine")]);
    expect(outcome(await search.commit([serviceFile("mine", 3)]))).toMatch(/^denied: /);
  });

  it.each<[string, TestFile, TestFile]>([
    ["ruleset", removal(SHOP), ruleset("shop", "team=search")],
    ["route", removal(route("shop-api", "")), overlay(route("shop-api", "search/api"))],
    ["unused group", removal(group("spare", "")), group("spare", "0.0.0.0/0")],
  ])("cannot decide about the pending deletion of another's %s", async (_title, gone, instead) => {
    await must(operator, [gone], LONG);
    expect(await decide(search, "confirms")).toMatch(/^denied: .*may not confirm/);
    expect(await decide(search, "rejects")).toMatch(/^denied: .*may not confirm/);
    expect(outcome(await search.commit([instead]))).toMatch(/^denied: /);
    expect(await decide(operator, "rejects")).toBe("accepted");
  });

  it.each(["confirms", "rejects"] as const)("%s a commit within its scope", async (verdict) => {
    await must(search, [ruleset(verdict, "team=search", verdict), serviceFile(verdict, 1)], LONG);
    expect(await decide(shop, verdict)).toMatch(/^denied: /);
    expect(await decide(search, verdict)).toBe("accepted");
  });

  it("cannot start to use a service that another team's rollback would change", async () => {
    await must(search, [serviceFile("index", 9201)], LONG);
    const files = [ruleset("reader", "team=shop", "index")];
    expect(outcome(await shop.commit(files))).toMatch(/^refused: .*would use service index/);
    await must(shop, [ruleset("reader", "team=shop")]);
    expect(await decide(search, "confirms")).toBe("accepted");
    await must(shop, files);
  });
});
