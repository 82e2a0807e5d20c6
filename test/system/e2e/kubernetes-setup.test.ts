import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runCli } from "@ringwall/cli/testing";
import { formatServerConfig, SECRET_FOLDERS } from "@ringwall/keys";
import { freePort } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { connectOperator } from "../../../packages/operator/cli/src/connection/bus-operator.ts";
import { MockApiServer } from "../../../packages/operator/cli/src/kubernetes/testing/mock-api-server.ts";
import { ConnectProxy } from "../../support/connect-proxy.ts";
import { chained } from "../../support/vitest/chained.ts";
import { ServerShell } from "./server-shell.ts";

const POD_SECURITY = "pod-security.kubernetes.io/enforce";

const api = new MockApiServer();
const shell = new ServerShell({ KUBECONFIG: "kubeconfig" });
const keys = join(shell.home, "keys");
const admin = join(shell.home, ".config/ringwall/kubernetes/admin");
const port = await freePort();
const url = `nats://127.0.0.1:${port}`;

async function ringwall(...args: readonly string[]): Promise<string> {
  const { code, output } = await runCli(["--context", admin, ...args]);
  return `${output}exit ${code}`;
}

const setup = (): Promise<string> => ringwall("kubernetes", "setup", "--nats-url", url);

beforeAll(async () => {
  await writeFile(join(shell.home, "kubeconfig"), await api.listen(port));
  vi.stubEnv("KUBECONFIG", join(shell.home, "kubeconfig"));
  vi.stubEnv("XDG_CONFIG_HOME", join(shell.home, ".config"));
});

afterAll(async () => {
  vi.unstubAllEnvs();
  api[Symbol.dispose]();
  await shell[Symbol.asyncDispose]();
});

describe("ringwall kubernetes", { timeout: 120_000 }, () => {
  chained();

  it("setup gives a working control plane even if it stops after every Secret", async () => {
    while (api.secrets.size < SECRET_FOLDERS.length - 1) {
      api.quota = 1;
      expect(await setup()).toContain("403: exceeded quota");
    }
    api.quota = 1;
    const waiting = setup();
    await expect.poll(() => api.secrets.size, { timeout: 60_000 }).toBe(SECRET_FOLDERS.length);
    expect(await ringwall("kubernetes", "export-keys", keys)).toContain("exit 0");
    const config = {
      name: "test",
      listen: `127.0.0.1:${port}`,
      storeDir: "data",
      keysDir: "keys/nats",
    };
    await writeFile(join(shell.home, "nats.conf"), formatServerConfig(config));
    shell.start(`nats-server -c nats.conf & ringwall serve --keys keys --nats-url ${url} &`);
    expect(await waiting).toMatch(/all pods are in simulation mode.*exceeded quota/s);
    api.quota = Number.POSITIVE_INFINITY;
    expect(await setup()).toMatch(/kept the existing configuration.*exit 0/s);
    expect(api.labels).toEqual({ [POD_SECURITY]: "privileged" });
  });

  it("connect makes the cluster the default, whatever context is current later", async () => {
    const { code, stdout, stderr } = await shell.run(`ringwall kubernetes connect
      echo 'current-context: other' > other
      KUBECONFIG=other:missing:kubeconfig:kubeconfig ringwall history`);
    expect(code, stderr).toBe(0);
    expect(stdout).toMatch(/next: ringwall status.*follow the cluster/s);
  });

  it("the guide's file replaces the mode of setup, but not one that a command has set", async () => {
    await writeFile(
      join(shell.home, "pods.yaml"),
      "{ kind: Inventory, name: pods, selector: kubernetes.io/namespace=*, mode: enforced }",
    );
    const apply = () => ringwall("apply", "-f", join(shell.home, "pods.yaml"));
    expect(await apply()).toMatch(/exit 0$/);
    await ringwall("mode", "kubernetes.io/namespace=*", "visibility", "--expect", "0");
    expect(await apply()).toMatch(/the mode visibility was set.*exit 6$/s);
  });

  /** Writes a kubeconfig whose cluster and user have these fields too. */
  async function writeKubeconfig(name, cluster, user) {
    const config = JSON.parse(await readFile(join(shell.home, "kubeconfig"), "utf8"));
    Object.assign(config.clusters[0].cluster, cluster(config.clusters[0].cluster));
    await writeFile(
      join(shell.home, name),
      JSON.stringify({ ...config, users: [{ name: "mock", user }] }),
    );
  }

  it("connect shows a login plugin's prompt, lets it read the terminal, and runs it once", async () => {
    const plugin = `#!/bin/sh
      case $KUBERNETES_EXEC_INFO in *'"interactive":true'*) echo "Enter the code for $REALM" >&2; read -r code ;; *) exit 9 ;; esac
      echo '{"status":{"token":"'$code'"}}'`;
    await writeFile(join(shell.home, "login"), plugin, { mode: 0o755 });
    const exec = { command: "./login", env: [{ name: "REALM", value: "shop" }] };
    await writeKubeconfig("prompting", () => ({}), { exec });
    const command = `cd /; KUBECONFIG=${shell.home}/prompting ringwall kubernetes connect`;
    const { code, stdout } = await shell.run(
      `(sleep 1; echo 1234) | script -qec '${command}' /dev/null`,
    );
    expect([code, stdout.match(/Enter the code for shop/g)?.length], stdout).toEqual([0, 1]);
    expect(api.lastAuthorization).toBe("Bearer 1234");
    const piped = await shell.run(command);
    expect([piped.code, piped.stderr]).toEqual([5, expect.stringContaining("login ended with 9")]);
  });

  it("connect goes through the proxy of the environment", async () => {
    using proxy = new ConnectProxy();
    await writeKubeconfig(
      "proxied",
      ({ server }) => ({ server: server.replace("127.0.0.1", "api.test") }),
      {},
    );
    const variables = `KUBECONFIG=proxied NO_PROXY= no_proxy= HTTP_PROXY=${await proxy.listen()}`;
    const { code, stderr } = await shell.run(`${variables} ringwall kubernetes connect`);
    expect(code, stderr).toBe(0);
    expect(new Set(proxy.requests)).toEqual(new Set(["api.test"]));
  });

  it("a backup goes to stdout, and is read from stdin", async () => {
    const { code, stdout, stderr } = await shell.run(
      "ringwall backup - | ringwall restore - --check && test ! -e ./-",
    );
    expect([code, stdout], stderr).toEqual([0, expect.stringMatching(/^the archive is intact/)]);
    expect(await ringwall("backup", "-", "--json")).toMatch(/cannot both go to stdout.*exit 2/s);
    expect(
      (await shell.run("ringwall backup - | head -c 500 | ringwall restore - --check")).code,
    ).toBe(3);
  });

  it("a running command reconnects when its port-forward ends", async () => {
    const globals = {
      context: admin,
      prefix: "rw",
      environment: undefined,
      json: false,
      colour: false,
      retry: true,
    };
    await using operator = await connectOperator(
      globals,
      { note: () => {} },
      new AbortController().signal,
    );
    const reconnected = new Promise<void>((resolve) => operator.bus.onReconnect(resolve));
    api.cutForwards();
    await reconnected;
    expect((await operator.call("token.list", {})).tokens).toContainEqual(
      expect.objectContaining({ serviceAccount: "ringwall/agent" }),
    );
  });

  it("setup keeps a user's deletions and labels, and needs no root keys again", async () => {
    expect(await ringwall("delete", "inventory", "pods")).toContain("exit 0");
    const history = await ringwall("history", "--json");
    api.secrets.delete("ringwall-keys-root");
    api.labels[POD_SECURITY] = "baseline";
    expect(await setup()).toContain("nothing was changed");
    api.secrets.delete("ringwall-join");
    expect(await setup()).toMatch(/set to baseline.*can join now/s);
    expect(await ringwall("history", "--json")).toBe(history);
    expect(api.secrets.has("ringwall-keys-root")).toBe(false);
    expect(api.labels[POD_SECURITY]).toBe("baseline");
    expect(await ringwall("keys", "apply", keys)).toContain("exit 0");
  });

  it("setup creates no new root keys beside the keys of an offline root", async () => {
    for (const name of ["ringwall-join", "ringwall-keys-nats"]) api.secrets.delete(name);
    expect(await setup()).toMatch(/no Secret ringwall-keys-nats.*exit 6/s);
    expect(api.secrets.has("ringwall-keys-root")).toBe(false);
  });

  it.each([
    ["kubernetes connect -n other", /other has no Secret ringwall-keys-admin.*exit 6/s],
    ["kubernetes connect --kube-context other", /no\s+context\s+"other".*exit 2/s],
    ["kubernetes export-keys KEYS", /not\s+empty.*exit 2/s],
    ["kubernetes clean-nodes --pod {}", /Expected a Pod.*exit 2/s],
    ["status --nats-url kubernetes://ringwall", /not the URL of a cluster.*exit 2/s],
    ["token create --id vm", /--agents-url.*exit 2/s],
  ])("refuses `%s`", async (line, expected) => {
    expect(await ringwall(...line.split(" ").map((word) => word.replace("KEYS", keys)))).toMatch(
      expected,
    );
  });

  it("names the permission that a port-forward lacks", async () => {
    api.mayForward = false;
    expect(await ringwall("status")).toMatch(/pods\/portforward.*exit 5/s);
  });
});
