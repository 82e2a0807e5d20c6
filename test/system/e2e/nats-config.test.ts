import { join } from "node:path";
import { formatServerConfig, type ServerConfig } from "@ringwall/keys";
import { expect, it } from "vitest";
import { ROOT } from "../../support/plane/paths.ts";
import { ServerShell } from "./server-shell.ts";

const GENERATED =
  "# Generated: update it with `npm test -- test/system/e2e/nats-config.test.ts --update`.";

const STANDALONE: ServerConfig = {
  name: "ringwall",
  listen: "0.0.0.0:4222",
  monitor: "127.0.0.1:8222",
  storeDir: "data",
  keysDir: "keys/nats",
};

const STANDALONE_USAGE = `# One NATS server for a Ringwall control plane. In the directory of this file:
#   ringwall keys init keys --url nats://HOST:4222
#   nats-server --config nats.conf
#   ringwall serve --keys keys
# \`ringwall server init\` writes all of this, with systemd units: docs/setup/install.md.`;

it("deploy/nats/nats.conf is the generated configuration", { tags: "core" }, async () => {
  const text = `${STANDALONE_USAGE}\n${GENERATED}\n${formatServerConfig(STANDALONE)}`;
  await expect(text).toMatchFileSnapshot(join(ROOT, "deploy/nats/nats.conf"));
});

it("deploy/nats/compose.conf is the generated configuration", { tags: "core" }, async () => {
  const config = formatServerConfig({
    ...STANDALONE,
    name: "nats-1",
    monitor: "0.0.0.0:8222",
    storeDir: "/data",
    keysDir: "/etc/nats/keys",
    includeDir: "keys",
  });
  const text = `# The NATS server of deploy/docker-compose.yml.\n${GENERATED}\n${config}`;
  await expect(text).toMatchFileSnapshot(join(ROOT, "deploy/nats/compose.conf"));
});

const LAME_DUCK = `
# A server that is told to stop first lets its clients move to the others.
lame_duck_duration: "30s"
`;

const ROUTES = {
  listen: "0.0.0.0:6222",
  advertise: "$NATS_ADVERTISE",
  peers: [0, 1, 2].map((index) => `nats-${index}.nats-peers:6222`),
};

it.each([
  { profile: "small", more: {} },
  { profile: "ha", more: { cluster: ROUTES } },
])(
  "the chart's nats-$profile.conf is the generated configuration",
  { tags: "core" },
  async ({ profile, more }) => {
    const config = formatServerConfig({
      name: "$NATS_NAME",
      listen: "0.0.0.0:4222",
      monitor: "0.0.0.0:8222",
      storeDir: "/data",
      keysDir: "/etc/nats/keys",
      includeDir: "keys",
      ...more,
    });
    // nats-server expands only variables that are not quoted.
    const text = `# The NATS configuration of the ${profile} profile. The StatefulSet sets the variables.
${GENERATED}
${config.replace(/"(\$\w+)"/g, "$1")}${profile === "ha" ? LAME_DUCK : ""}`;
    const file = join(ROOT, `deploy/helm/ringwall/files/nats-${profile}.conf`);
    await expect(text).toMatchFileSnapshot(file);
  },
);

it("nats-server accepts deploy/nats/nats.conf unedited", {
  tags: "core",
  timeout: 60_000,
}, async () => {
  await using shell = new ServerShell();
  const { code, stderr } = await shell.run(`
    cp ${join(ROOT, "deploy/nats/nats.conf")} .
    ringwall keys init keys
    nats-server -t --config nats.conf`);
  expect(code, stderr).toBe(0);
});
