import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ACCOUNTS_FILE, REPLICA_LOOKUP, readRoot, readToken, SERVER_FOLDER } from "@ringwall/keys";
import { type NatsServer, testKeys } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, it } from "vitest";
import { issueToken } from "../../../../packages/runtime/keys/src/token.ts";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import { allCurrent, NatsCluster } from "../../../support/chaos/nats-cluster.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { Places } from "./places.ts";

/** Issues the accounts as a release did that could not ask the servers about their replicas. */
async function writeOldAccounts(keys: string): Promise<void> {
  const root = await readRoot(keys);
  if (root === undefined) throw new Error("the test keys have no root");
  const file = join(keys, SERVER_FOLDER, ACCOUNTS_FILE);
  const old = (await readFile(file, "utf8")).replace(/eyJ[\w-]+\.[\w-]+\.[\w-]+/g, (token) => {
    const { sub, name, iat, nats } = readToken(token, 0);
    if (!Array.isArray(nats.imports)) return token;
    const imports = nats.imports.filter((each) => each.local_subject !== REPLICA_LOOKUP);
    return issueToken(root.operator, { sub, name, nowMs: iat * 1000, nats: { ...nats, imports } });
  });
  await writeFile(file, old);
}

describe.skipIf(NO_BROWSER !== "")("the problems of three servers", { timeout: 300_000 }, () => {
  chained();

  const started = new AsyncDisposableStack();
  let cluster: NatsCluster;
  let places: Places;

  beforeAll(async () => {
    await writeOldAccounts(await testKeys());
    cluster = started.adopt(await NatsCluster.start(), (each) => each.stop());
    const [nats] = cluster.nodes as [NatsServer];
    const settings = { "control-plane": { args: ["--replicas", "3"] } };
    places = started.use(await Places.start({ nats, url: cluster.url, settings }));
    await allCurrent(places.plane.bus);
  });

  afterAll(() => started.disposeAsync());

  it("keys that cannot ask the servers about themselves", async () => {
    await places.expectProblem("server-unchecked", "until the keys are upgraded");
    await places.plane.must(["keys", "apply", await testKeys()]);
    await places.expectHealthy();
  });

  it("one stopped server, and then two", async () => {
    const [, second, third] = cluster.nodes as [NatsServer, NatsServer, NatsServer];
    const down = `test-${third.port} is down or unreachable`;
    await third.shutDown();
    await places.expectProblem("server-fault", down);
    await places.expectProblem("quorum-at-risk", "2 of 3 servers are current");
    await second.shutDown();
    await places.expectProblem("quorum-lost", "the quorum is gone");
    await Promise.all([second.restart(), third.restart()]);
    await places.expectHealthy();
  });
});
