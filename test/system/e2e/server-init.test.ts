import { X509Certificate } from "node:crypto";
import { existsSync, globSync, lstatSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../../support/plane/paths.ts";
import { installBlock, loopbackAddress, ServerShell } from "./server-shell.ts";

const RULES = join(ROOT, "deploy/example/rules.yaml");
const CONSOLE =
  "--public-url https://console.example.com --tls-termination proxy --viewer-groups staff " +
  "--oidc-issuer https://id.example.com --oidc-client-id ringwall";

/** Returns the contents of every file below a folder, by relative path. */
function filesIn(folder: string): Record<string, string> {
  const paths = globSync("**", { cwd: folder, exclude: ["bin"] });
  const files = paths.filter((path) => statSync(join(folder, path)).isFile());
  return Object.fromEntries(files.map((path) => [path, readFileSync(join(folder, path), "utf8")]));
}

async function succeed(shell: ServerShell, script: string): Promise<string> {
  const { code, stdout, stderr } = await shell.run(script);
  expect(code, `${script}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

function succeedEventually(shell: ServerShell, script: string): Promise<string> {
  const attempt = async () => {
    const { code, stderr } = await shell.run(script);
    return code === 0 ? "ok" : stderr;
  };
  return eventually(script, attempt, (result) => result === "ok", 120_000);
}

describe("a single server without systemd", { timeout: 180_000 }, () => {
  const shell = new ServerShell({ SERVER: `${loopbackAddress()}:14222` });
  const folder = join(shell.home, "ringwall-server");
  afterAll(() => shell[Symbol.asyncDispose]());

  it("admits a host after the three documented steps", async () => {
    expect(await succeed(shell, installBlock("plain-init"))).toContain("ringwall token create");
    shell.start(installBlock("plain-start"));
    await succeed(shell, installBlock("token"));
    await succeed(shell, "ringwall agent join --workload web-1 --state-dir host < web-1.token");
    expect(await succeed(shell, "ringwall token list")).toContain("used up");
  });

  it("backs up by itself once it has data, with keys that can change nothing", async () => {
    await succeedEventually(
      shell,
      "set -- ringwall-server/backups/*.backup; ringwall restore --check $1",
    );
    const asBackup = await shell.run("ringwall --context ringwall-server/keys/backup token list");
    expect(asBackup.code, asBackup.stderr).toBe(5);
  });

  it("adds, lists and revokes an operator, who is found by name", async () => {
    const states = async () => {
      const { operators } = JSON.parse(await succeed(shell, "ringwall operator list --json"));
      return operators.map((each: Record<string, string>) => [each.name, each.role, each.state]);
    };
    const { key } = JSON.parse(await succeed(shell, `${installBlock("operator").trim()} --json`));
    const asAlice = await shell.run("ringwall --context alice token list");
    expect(asAlice.stderr).toContain("your role may not call token.list");
    expect(await states()).toContainEqual(["alice", "operator", "active"]);
    await succeed(shell, `ringwall operator revoke ${key}`);
    expect(await states()).toEqual([
      ["admin", "admin", "active"],
      ["monitor", "monitor", "active"],
      ["alice", "operator", "revoked"],
    ]);
  });

  it("explains that the root keys are offline, and still lists operators", async () => {
    await succeed(shell, "mv ringwall-server/keys/root offline");
    const { code, stderr } = await shell.run(installBlock("operator"));
    expect(stderr).toContain("the root keys are offline");
    expect(code).toBe(2);
    expect(await succeed(shell, "ringwall operator list")).toContain("alice: operator, revoked");
  });

  it("is not overwritten by a second init", async () => {
    const before = filesIn(join(folder, "keys"));
    const { code, stderr } = await shell.run(installBlock("plain-init"));
    expect(code).toBe(6);
    expect(stderr).toContain("is not empty");
    expect(filesIn(join(folder, "keys"))).toEqual(before);
  });

  it("stays the default context when another installation is made", async () => {
    const steps = await succeed(shell, "ringwall server init --url other --dir other --no-systemd");
    expect(steps).toMatch(/--context \S+\/other\/keys\/admin token create/);
    expect(await succeed(shell, "ringwall token list")).toContain("web-1");
  });
});

describe("a cluster", { timeout: 300_000 }, () => {
  const [A, B, C] = [loopbackAddress(), loopbackAddress(), loopbackAddress()];
  const shell = new ServerShell({ A: `${A}:14222`, B: `${B}:14222`, C: `${C}:14222` });
  const cluster = join(shell.home, "ringwall-cluster");
  beforeAll(() => succeed(shell, `${installBlock("cluster-init").trim()} --no-systemd`), 60_000);
  afterAll(() => shell[Symbol.asyncDispose]());

  it("gives no server a root key or the admin's credentials", { tags: "core" }, () => {
    const { root, admin } = {
      root: readFileSync(join(cluster, "keys/root/keys.json"), "utf8"),
      admin: readFileSync(join(cluster, "keys/admin/control.creds"), "utf8"),
    };
    const { operator, system, authority } = JSON.parse(root);
    const secrets = [operator, system.seed, authority.key, admin];
    for (const host of [A, B, C]) {
      const files = filesIn(join(cluster, host));
      const text = Object.values(files).join("\n");
      expect(secrets.filter((secret) => text.includes(secret))).toEqual([]);
      const keys = Object.keys(files).filter((path) => path.startsWith("keys/"));
      expect(keys).toContain("keys/nats/route.key");
      expect(keys.filter((path) => statSync(join(cluster, host, path)).mode & 0o077)).toEqual([]);
    }
  });

  it("connects its routes over mutual TLS and accepts commits with one server down", async () => {
    const [stopFirst] = [A, B, C].map((host) =>
      shell.start(installBlock("plain-start").replace("ringwall-server", join(cluster, host))),
    );
    await succeedEventually(shell, `ringwall apply -f ${RULES}`);
    const varz = await (await fetch(`http://${B}:18222/varz`)).json();
    expect(varz).toMatchObject({ cluster: { tls_required: true, tls_verify: true } });
    await succeed(shell, 'ringwall operator add alice --role viewer --nats-url "$A"');
    await succeedEventually(shell, "ringwall history --context alice; test -e alice/servers.json");
    for (const host of [A, B, C])
      await succeedEventually(shell, `ls ${cluster}/${host}/backups/*.backup`);
    await succeed(shell, "ringwall backup one.backup");
    await stopFirst?.();
    await succeedEventually(shell, installBlock("token"));
    // Whichever server leads a stream, the archive continues the same history.
    await succeedEventually(shell, "ringwall backup one.backup");
  });

  it("is reached by a context that names only the server that is down", async () => {
    await succeedEventually(shell, "ringwall history --context alice --no-retry");
    const pinned = await shell.run('ringwall history --context alice --no-retry --nats-url "$A"');
    expect(pinned.code).toBe(4);
  });

  it("refuses unknown credentials, and the CLI stops trying", async () => {
    const { code, stderr } = await shell.run(`ringwall keys init other
      timeout -s KILL 60 ringwall history --context alice --nats-url "$B" \\
        --nats-creds other/admin/control.creds`);
    expect(stderr).toContain("refuses the credentials");
    expect(code).toBe(5);
  });

  it("renews the route certificate with `keys rotate tls`", async () => {
    const read = () => new X509Certificate(readFileSync(join(cluster, "keys/nats/route.pem")));
    const before = read();
    await succeed(shell, "ringwall keys rotate tls ringwall-cluster/keys");
    expect(read().serialNumber).not.toBe(before.serialNumber);
    expect(read().subjectAltName).toBe(before.subjectAltName);
  });
});

describe("a cluster from a single server", { timeout: 120_000 }, () => {
  const shell = new ServerShell({ RINGWALL_CONSOLE_OIDC_CLIENT_SECRET: "s3cret" });
  const read = (folder: string) => filesIn(join(shell.home, folder));
  const script = `ringwall server init --url a --dir one --prefix shop --env live ${CONSOLE}
    echo RINGWALL_ALERT_HOSTS=alerts.example.com >>one/control-plane.env
    echo url >one/keys/version-keeper/alert-secret; touch one/notes
    sed -i s/8GB/20GB/ one/nats.conf
    mv one/keys/root offline; cp -r one rootless; ln -s "$PWD/offline" one/keys/root`;
  beforeAll(() => succeed(shell, script), 120_000);
  afterAll(() => shell[Symbol.asyncDispose]());

  it("keeps the keys, the options and the console, and names what it leaves out", async () => {
    const one = read("one");
    const { stderr } = await shell.run("ringwall server init --cluster a,b,c --from one --dir new");
    expect(stderr.match(/(?<=not copied to the servers: ).*/g), stderr).toEqual([
      "notes",
      "nats.conf: max_file_store: 20GB",
    ]);
    expect(read("one")).toEqual(one);
    expect(read("new/keys/root")).toEqual(read("offline"));
    expect(lstatSync(join(shell.home, "new/keys/root")).mode).toBe(0o40700);
    const [a, b] = [read("new/a"), read("new/b")];
    for (const path of ["keys/registrar/ca.pem", "keys/version-keeper/alert-secret"])
      expect(b[path]).toBe(one[path]);
    expect(parseEnv(b["control-plane.env"] ?? "")).toMatchObject({
      RINGWALL_PREFIX: "shop",
      RINGWALL_ENVIRONMENT: "live",
      RINGWALL_REPLICAS: "3",
      RINGWALL_ALERT_HOSTS: "alerts.example.com",
    });
    expect(b["nats.conf"]).toContain('client_advertise: "b:4222"');
    expect(Object.keys(b).filter((path) => /console|root|admin/.test(path))).toEqual([]);
    for (const path of ["keys/console/control.creds", "console/client-secret"])
      expect(a[path]).toBe(one[path]);
    expect(a["console.env"]).toBe(
      one["console.env"]?.replace(":4222", ":4222,nats://b:4222,nats://c:4222"),
    );
    expect(a).toHaveProperty(["ringwall-console.service"]);
  });

  it.each([
    ["--url a --from one", "needs --cluster"],
    ["--cluster b,c,d --from one", "lacks nats://a:4222"],
    ["--cluster a,b,c --from rootless", "root keys are offline"],
    ["--cluster a,b,c --from one/keys", "cannot read"],
    ["--cluster a,b,c --from new/a", "cluster already"],
    ["--cluster a,b,c --from one --env other", "leave them out"],
  ])("writes nothing for `%s`", async (options, message) => {
    const { code, stderr } = await shell.run(`ringwall server init --dir bad ${options}`);
    expect(stderr).toContain(message);
    expect(code).toBe(2);
    expect(existsSync(join(shell.home, "bad"))).toBe(false);
  });
});

describe("a server with systemd", { timeout: 60_000 }, () => {
  const shell = new ServerShell({ SERVER: "ringwall.example.com" });
  afterAll(() => shell[Symbol.asyncDispose]());

  it("gets units whose programs exist and that never read the root keys", async () => {
    const steps = await succeed(shell, `umask 077; ${installBlock("init").trim()} --dir etc`);
    const folder = join(shell.home, "etc");
    expect(steps).toContain(`systemctl enable --now ${folder}/*.service`);
    const units = Object.entries(filesIn(folder)).filter(([name]) => name.endsWith(".service"));
    expect(units).toHaveLength(3);
    for (const [, unit] of units) {
      const paths = /^ExecStart=(.*)$/m.exec(unit)?.[1]?.match(/(?<!\S)\/\S+/g) ?? ["no ExecStart"];
      expect(paths.filter((path) => !existsSync(path))).toEqual([]);
      expect(unit).toMatch(/^DynamicUser=yes$/m);
      expect(unit).not.toMatch(/keys\/(root|admin)/);
    }
    const nats = readFileSync(join(folder, "ringwall-nats.service"), "utf8");
    expect(nats).toMatch(/--parents nats.conf nats-watchdog.sh .*bash nats-watchdog.sh /s);
    expect(statSync(folder).mode & 0o777).toBe(0o755);
    expect(readFileSync(join(folder, "nats.conf"), "utf8")).toContain('"/var/lib/ringwall-nats"');
  });

  it("runs a shared console on one server of a cluster, with a viewer's keys", async () => {
    const steps = await succeed(
      shell,
      `RINGWALL_CONSOLE_OIDC_CLIENT_SECRET=s3cret ringwall server init --cluster a,b,c ${CONSOLE}`,
    );
    expect(steps).toContain("https://console.example.com/auth/callback");
    const files = filesIn(join(shell.home, "ringwall-cluster"));
    const paths = Object.keys(files);
    expect(paths.filter((path) => path.includes("console") && !path.startsWith("a/"))).toEqual([]);
    expect(paths.filter((path) => files[path]?.includes("s3cret"))).toEqual([
      "a/console/client-secret",
    ]);
    expect(files["a/console.env"]).toContain('RINGWALL_CONSOLE_LISTEN="127.0.0.1:4280"');
    expect(files["a/ringwall-console.service"]).toContain("--parents keys/console console /run/");
    const listed = await succeed(shell, "ringwall operator list --keys ringwall-cluster/keys");
    expect(listed).toContain("console: viewer, active");
  });

  it.each([
    [`--url a ${CONSOLE}`, "client secret is missing"],
    ["--url a --listen 0.0.0.0", "needs sign-in"],
    ["", "--url, --cluster or --join is required"],
    ["--join --cluster a,b,c", "cannot be used with"],
    ["--join --no-systemd", "cannot be used with"],
    ["--url a --prefix 'A B'", "prefix"],
  ])("writes nothing for the invalid options `%s`", async (options, message) => {
    const { code, stderr } = await shell.run(`ringwall server init --dir bad ${options}`);
    expect(stderr).toContain(message);
    expect(code).toBe(2);
    expect(existsSync(join(shell.home, "bad"))).toBe(false);
  });
});
