import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FileStore } from "@ringwall/agent";
import { connectBus, joinHost, pushAccounts } from "@ringwall/bus";
import { findLogins, listWorkloads } from "@ringwall/client";
import { type Keys, keysIn, parseJoinToken, readRoot } from "@ringwall/keys";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { PatientOperator } from "../../support/plane/patient-operator.ts";
import { chained } from "../../support/vitest/chained.ts";
import { LoopbackCluster } from "./loopback-cluster.ts";

const WAIT = { timeout: 100_000, interval: 250 };
const KEYS = "ringwall-cluster/keys";

describe("revocations on three servers", { timeout: 400_000 }, () => {
  chained();

  const cluster = new LoopbackCluster();
  const { shell, directory, hosts } = cluster;
  const { A, B, C } = hosts;
  const urlOf = (host: string) => `nats://${host}:14222`;
  const connect = (host: string, keys: Keys) =>
    connectBus({ url: urlOf(host), keys, name: "test", failFast: true });
  const logIn = (host: string, keys: Keys) =>
    connect(host, keys).then(
      (bus) => bus.close().then(() => "accepted"),
      (error) => String(error.code),
    );
  const logInEverywhere = (keys: Keys) => Promise.all([A, B, C].map((host) => logIn(host, keys)));
  const everywhere = (outcome: string) => [outcome, outcome, outcome];
  const accountsFile = (host: string) => join(directory, host, "keys/nats/accounts.conf");

  async function joinAs(...workloads: string[]): Promise<Keys> {
    const ids = workloads.length === 1 ? `--id ${workloads[0]}` : "--ids 'app-*'";
    const text = parseJoinToken(await cluster.must(`ringwall token create ${ids}`));
    const login = await joinHost({ text, workloads });
    return () => login;
  }

  async function mayWebLogIn(): Promise<boolean> {
    const admin = await connect(A, keysIn(join(directory, "keys/admin")));
    try {
      const { workloads } = await listWorkloads(new PatientOperator(admin), ["web-1"]);
      return findLogins(workloads, workloads).length > 0;
    } finally {
      await admin.close();
    }
  }

  async function addAdmin(name: string): Promise<{ key: string; keys: Keys }> {
    const added = await cluster.must(`ringwall operator add ${name} --role admin --json`);
    return { key: JSON.parse(added).key, keys: keysIn(join(shell.home, name)) };
  }

  beforeAll(async () => {
    await cluster.install();
    for (const host of [A, B, C]) cluster.startNats(host);
    cluster.startServices(A);
    await cluster.retry("ringwall token create --id web-0");
  }, 400_000);

  afterAll(() => cluster[Symbol.asyncDispose]());

  it("throws a host out with the root keys, and lets it join again with a new key", async () => {
    const host = await joinAs("web-1");
    const bus = await connect(B, host);
    try {
      await cluster.must("ringwall keys init keys");
      const root = join(directory, "keys/root");
      renameSync(root, `${root}.offline`);
      const later = await cluster.must("ringwall agent revoke web-1");
      renameSync(`${root}.offline`, root);
      rmSync(join(shell.home, "keys"), { recursive: true });
      expect(later).toContain("web-1 can still log in to NATS");
      expect(later).toContain("ringwall agent revoke web-1 --keys KEYS");
      expect(await logIn(B, host)).toBe("accepted");
      expect(await mayWebLogIn()).toBe(true);
      const done = await cluster.must("cd ringwall-cluster && ringwall agent revoke web-1 --json");
      expect(await mayWebLogIn()).toBe(false);
      expect(JSON.parse(done)).toMatchObject({ revoked: true, loginRevoked: true });
      await expect.poll(() => bus.connected, WAIT).toBe(false);
    } finally {
      await bus.close();
    }
    expect(await logInEverywhere(host)).toEqual(everywhere("denied"));
    expect(await logInEverywhere(await joinAs("web-1"))).toEqual(everywhere("accepted"));
    expect(await logIn(A, host)).toBe("denied");
  });

  it("throws a running agent out of every server, and the agent keeps its policy", async () => {
    const group = { kind: "AddressGroup", name: "partners", cidrs: ["10.200.0.0/24"] };
    await cluster.must(`echo '${JSON.stringify(group)}' | ringwall apply -f -`);
    const flags = "--workload web-9 --state-dir web-9 --addresses 10.78.0.9 --backend file";
    const stop = shell.start(`RINGWALL_JOIN=$(ringwall token create --id web-9) \\
      ringwall agent run ${flags} --nft no-nft >web-9.log 2>&1 &`);
    onTestFinished(stop);
    await cluster.retry("ringwall status | grep -q '1 SYNCED'");
    const stored = () => new FileStore("web-9", join(shell.home, "web-9")).load();
    const { record } = await stored();
    expect(record).toBeDefined();
    const agents = async () => {
      const lists = await Promise.all([A, B, C].map((host) => cluster.clients(host)));
      return lists.flat().filter((name) => /^rw-agent-(?!gateway)/.test(name));
    };
    expect(await agents()).not.toEqual([]);

    await cluster.must(`ringwall agent revoke web-9 --keys ${KEYS}`);
    const log = () => readFileSync(join(shell.home, "web-9.log"), "utf8");
    await expect.poll(log, WAIT).toContain("NATS refuses the credentials");
    await expect.poll(agents, WAIT).toEqual([]);
    expect((await stored()).record?.digest).toBe(record?.digest);
  });

  it("revokes the host but fails if the keys are another installation's", async () => {
    const host = await joinAs("web-2");
    await cluster.must("ringwall keys init other");
    const { code, stderr } = await shell.run("ringwall agent revoke web-2 --keys other");
    expect(stderr).toContain("web-2 is revoked, but can still log in to NATS");
    expect(stderr).toContain("other has the keys of another control plane");
    expect(code).toBe(2);
    expect(await logIn(A, host)).toBe("accepted");
  });

  it("keeps a shared key in NATS until its last workload is revoked", async () => {
    const host = await joinAs("app-1", "app-2");
    const { code, stderr } = await shell.run(`ringwall agent revoke app-1 --keys ${KEYS}`);
    expect(stderr).toMatch(/other workloads use the same key\s+app-2/);
    expect(code).toBe(6);
    expect(await logIn(A, host)).toBe("accepted");
    await cluster.must(`ringwall agent revoke app-2 --keys ${KEYS}`);
    expect(await logIn(A, host)).toBe("denied");
  });

  it("retires hosts by a selector in one command, which ends their logins", async () => {
    const line = await cluster.must(
      "ringwall token create --ids 'old-*' --uses 3 --labels age=old",
    );
    const text = parseJoinToken(line);
    const logins = [
      await joinHost({ text, workloads: ["old-1"] }),
      await joinHost({ text, workloads: ["old-2", "old-3"] }),
    ];
    const retire = "ringwall workload deregister age=old --expect 3 --keys";
    expect((await shell.run(`${retire} other`)).code).toBe(2);
    expect(await cluster.must("ringwall get workloads age=old")).not.toContain("revoked");
    expect(await cluster.must(`${retire} ${KEYS}`)).toContain(
      "NATS refuses the keys of old-1, old-2, old-3",
    );
    for (const login of logins)
      expect(await logInEverywhere(() => login)).toEqual(everywhere("denied"));
    expect(await cluster.must("ringwall get workloads")).not.toContain("old-");
  });

  it("never revokes the gateways' key, which an operator can give to a workload", async () => {
    const gateway = keysIn(join(directory, "keys/agent-gateway"), "agents");
    await cluster.must(`ringwall workload admit odd --key ${gateway().key.publicKey}`);
    expect(await shell.run(`ringwall agent revoke odd --keys ${KEYS}`)).toMatchObject({ code: 6 });
    expect(await logIn(A, gateway)).toBe("accepted");
  });

  it("lets doctor report a revocation that NATS has lost", async () => {
    const former = await readRoot(join(directory, "keys"));
    if (former === undefined) throw new Error("the cluster has no root keys");
    const { key } = await addAdmin("bob");
    await cluster.must(`ringwall operator revoke ${key}`);
    await pushAccounts(urlOf(A), former, Date.now());
    const findings = async () =>
      (await cluster.doctor()).filter(({ subject }) => subject === "revocations");
    expect(await findings()).toMatchObject([
      { verdict: "fail", found: "NATS accepts 1 revoked key" },
    ]);
    await cluster.must(`ringwall keys apply ${KEYS}`);
    expect(await findings()).toEqual([]);
  });

  it("names a server that is down, which then catches up from the others", async () => {
    const eve = await addAdmin("eve");
    const old = readFileSync(accountsFile(C));
    await cluster.kill(C);
    const { code, stdout, stderr } = await shell.run(`ringwall operator revoke ${eve.key}`);
    expect(stderr).toContain("only 2 of 3 NATS servers confirmed the accounts");
    expect(stderr).toContain(`${C} did not answer`);
    expect(stderr).toContain("Before it starts, replace its accounts.conf");
    expect({ code, stdout }).toEqual({ code: 7, stdout: "" });
    expect(await logIn(B, eve.keys)).toBe("denied");

    // As on a real server, whose copy of the folder the command cannot reach.
    writeFileSync(accountsFile(C), old);
    cluster.startNats(C);
    await expect.poll(() => logIn(C, eve.keys), WAIT).toBe("denied");
    await cluster.retry(`ringwall keys apply ${KEYS}`);
  });

  it("refuses revoked keys on a server that starts alone from its folder", async () => {
    const [mallory, host] = [await addAdmin("mallory"), await joinAs("web-3")];
    await cluster.must(`ringwall operator revoke ${mallory.key}`);
    await cluster.must(`ringwall agent revoke web-3 --keys ${KEYS}`);
    for (const each of [A, B, C]) await cluster.kill(each);
    rmSync(join(directory, C, "data"), { recursive: true });
    cluster.startNats(C);
    await expect.poll(() => logIn(C, keysIn(join(directory, "keys/admin"))), WAIT).toBe("accepted");
    expect([await logIn(C, mallory.keys), await logIn(C, host)]).toEqual(["denied", "denied"]);
    const { code, stderr } = await shell.run(`ringwall keys apply ${KEYS}`);
    expect(stderr).toContain("only 1 of 3 NATS servers confirmed the accounts");
    for (const each of [A, B]) expect(stderr).toContain(`${each} did not answer`);
    expect(code).toBe(7);
  });
});
