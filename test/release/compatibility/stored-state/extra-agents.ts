// Real agents of a release, for the state that the fleet of `dev` cannot have.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { cp, writeFile } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { dirname, join } from "node:path";
import { keysIn } from "@ringwall/keys";
import { eventually } from "@ringwall/testkit";
import { cleanEnvironment } from "../../../support/cli/command.ts";
import { CONTAINER_HOST, SERVICES_HOST, SPARE_FOLDER } from "./fixture.ts";
import { apply } from "./history.ts";
import type { Release } from "./release.ts";

const DEADLINE_MS = 120_000;

/** An invalid check always fails, and sends no packet. */
const ANNOTATIONS = { "endpoint.aether.io/port": "5432", "endpoint.ringwall.io/check": "invalid" };

const SERVICE_ANNOTATIONS = {
  "shop/ledger": ANNOTATIONS,
  "shop/reports": { "endpoint.aether.io/port": "8080" },
  "shop/vault": { "endpoint.aether.io/port": "8200" },
};

const SUBNET = "172.18.0.0/16";
const CONTAINER_LIST = {
  networks: [{ title: "blog", bridge: "br-blog", subnets: [SUBNET], localSubnets: [SUBNET] }],
  containers: [
    { title: "db", run: "1", name: { project: "blog", service: "db" }, addresses: ["172.18.0.2"] },
    {
      title: "web",
      run: "2",
      name: { project: "blog", service: "web" },
      addresses: ["172.18.0.3"],
      services: ["blog/web"],
      annotations: { "endpoint.aether.io/port": "80" },
      publishedPorts: [
        {
          protocol: "PROTOCOL_TCP",
          hostAddress: "0.0.0.0",
          hostPort: 8080,
          port: 80,
          addresses: ["172.18.0.3"],
        },
      ],
    },
  ],
};

/** A release that is writing a fixture. */
export interface Writer {
  readonly checkout: string;
  readonly stateDir: string;
  readonly release: Release;
}

/** Runs an endpoint whose check fails. The registrar stores none for a workload that another source declares. */
export async function startFailingEndpoint(writer: Writer): Promise<AsyncDisposable> {
  const annotations = join(writer.stateDir, "annotations.json");
  await writeFile(annotations, JSON.stringify(ANNOTATIONS));
  await using stack = new AsyncDisposableStack();
  const args = ["--backend", "file", "--addresses", "192.0.2.22", "--services", "shop/replica"];
  const admission = ["--namespace", "shop", "--services", "shop/*"];
  stack.use(
    await startAgent(writer, "replica-1", admission, [...args, "--annotations", annotations]),
  );
  const list = () => writer.release.read<{ endpoints: { health: string }[] }>("get", "endpoints");
  await eventually("the check fails", list, ({ endpoints }) =>
    endpoints.some(({ health }) => health === "failing"),
  );
  return stack.move();
}

/** Runs a host whose services are failing, drained and not listed. Its own route is on its fallback. */
export async function startServicesHost(writer: Writer): Promise<AsyncDisposable> {
  const { stateDir, release } = writer;
  const annotations = join(stateDir, "services.json");
  await writeFile(annotations, JSON.stringify(SERVICE_ANNOTATIONS));
  await release.read(...apply("fallback"));
  const admission = [
    "role=ledger",
    "--namespace",
    "shop",
    "--services",
    "shop/ledger,shop/reports",
  ];
  const args = [
    ...["--backend", "file", "--addresses", "192.0.2.23", "--annotations", annotations],
    ...["--services", Object.keys(SERVICE_ANNOTATIONS).join(), "--outbounds", "shop/ledger"],
  ];
  await using stack = new AsyncDisposableStack();
  stack.use(await startAgent(writer, SERVICES_HOST, admission, args));
  const list = () => release.read("get", "endpoints").then(JSON.stringify);
  await eventually("it serves", list, (text) => text.includes("shop/reports"), DEADLINE_MS);
  const directory = join(stateDir, SERVICES_HOST);
  await release.read("agent", "drain", "shop/reports", "--state-dir", directory, "--wait=120");
  return stack.move();
}

/** Runs a host with an enforced Compose project. Only an agent that loads nftables takes containers. */
export async function startContainerHost(writer: Writer): Promise<AsyncDisposable> {
  if (Object.keys(networkInterfaces()).join() !== "lo")
    throw new Error("run this script in a network namespace of its own; see README.md");
  const { stateDir, release } = writer;
  const list = join(stateDir, "containers.json");
  await writeFile(list, JSON.stringify(CONTAINER_LIST));
  await using stack = new AsyncDisposableStack();
  const args = ["--backend", "nftables", "--addresses", "192.0.2.71"];
  stack.use(
    await startAgent(writer, CONTAINER_HOST, ["role=docker"], args, {
      RINGWALL_CONTAINER_LIST: list,
      RUNTIME_DIRECTORY: join(stateDir, "run"),
    }),
  );
  await release.read(...apply("containers"));
  const policy = () =>
    release.read("get", "policy", `blog_db_${CONTAINER_HOST}`).then(JSON.stringify, String);
  await eventually("web is a peer", policy, (text) => text.includes("172.18.0.3"), DEADLINE_MS);
  return stack.move();
}

/** Lets the container host's disk fail, changes its rules, and copies what its agent then saves. */
export async function fillSpareDirectory({ stateDir, release }: Writer): Promise<Disposable> {
  const chattr = (flag: string) =>
    execFileSync("chattr", ["-R", flag, join(stateDir, CONTAINER_HOST)]);
  using stack = new DisposableStack();
  stack.defer(() => chattr("-i"));
  chattr("+i");
  await release.read(...apply("spare"));
  const find = (name: string) => globSync(join(stateDir, "run", "*", name));
  const saved = () => [...find("policy"), ...find("guests/{heads,journal}")];
  const [policy = ""] = await eventually(
    "both are saved",
    saved,
    (found) => found.length === 2,
    DEADLINE_MS,
  );
  await cp(dirname(policy), join(stateDir, SPARE_FOLDER), { recursive: true });
  return stack.move();
}

async function startAgent(
  { checkout, stateDir, release }: Writer,
  id: string,
  admission: readonly string[],
  args: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<AsyncDisposable> {
  const keys = join(stateDir, "keys", "agents");
  const { publicKey } = keysIn(keys, "agents")().key;
  await release.read("workload", "admit", id, ...admission, "--key", publicKey);
  const main = join(checkout, "services", "agent", "src", "main.ts");
  const own = ["--workload", id, "--state-dir", join(stateDir, id), "--keys", keys];
  const env = { ...cleanEnvironment(), ...variables };
  const agent = spawn(process.execPath, [main, ...own, ...args], { env, stdio: "inherit" });
  const closed = once(agent, "close");
  return {
    async [Symbol.asyncDispose]() {
      agent.kill();
      await closed;
    },
  };
}
