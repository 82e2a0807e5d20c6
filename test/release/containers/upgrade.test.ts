// Has 0.3.2 fill new volumes, and follows the README on them.
import assert from "node:assert/strict";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, it } from "vitest";
import { bundlePrograms, PROGRAMS } from "../../../scripts/release/bundles.ts";
import { unpackRelease } from "../compatibility/released-agent/unpack-release.ts";
import { readBlocks } from "./documented.ts";
import { useCompose } from "./fixture.ts";
import { defineTourTests, untilSynced } from "./tour.ts";
import { CLI, CONSOLE_URL, IMAGE } from "./workstation.ts";

const OLD_IMAGE = "ringwall:released";
/** The example's scripts are today's, and give each join token two options that 0.3.2 lacks. */
const DROP_OPTIONS = `for (const [option, words] of [["--services", 2], ["--replace", 1]])
  if (process.argv.includes(option)) process.argv.splice(process.argv.indexOf(option), words);`;
/** It cannot read today's rules either, so its image has its own. */
const USE_OLD_RULES = `process.argv = process.argv.map((each) => each === "rules.yaml" ? "/opt/ringwall/rules.yaml" : each);`;

const { plane, workstation } = await useCompose();
const readHistory = async (variables = "") =>
  JSON.parse(await workstation.run(`${variables} ${CLI} history --json`));
let history: unknown;

it("0.3.2 starts on new volumes", async () => {
  await workstation.run("docker compose build");
  await buildOldImage();
  const up = await workstation.start("docker compose up", { RINGWALL_IMAGE: OLD_IMAGE });
  await up.waitFor(CONSOLE_URL);
  assert.match(
    await workstation.run(
      "docker compose exec registrar node /opt/ringwall/ringwall.mjs --version",
    ),
    /\b0\.3\.2\b/,
  );
  history = await readHistory(`RINGWALL_IMAGE=${OLD_IMAGE}`);
});

it("the README's command upgrades it, and keeps its history", async () => {
  const [upCommand = "", ...others] = readBlocks("start").split("\n");
  const up = await workstation.start(upCommand);
  await up.waitFor(CONSOLE_URL);
  await plane.healthy();
  // Docker refuses this while a container still uses the image.
  await workstation.run(`docker image rm ${OLD_IMAGE}`);
  assert.partialDeepStrictEqual(await readHistory(), history);
  await untilSynced(workstation, others.join("\n"));
});

describe("after the upgrade", () => defineTourTests({ plane, workstation }));

/** Replaces the programs in the current image with those of 0.3.2. */
async function buildOldImage(): Promise<void> {
  const root = await unpackRelease("e813421");
  try {
    const context = join(root, "image");
    const programs = PROGRAMS.filter((name) => name !== "container-follower");
    await bundlePrograms(root, join(context, "dist"), programs);
    const cli = join(context, "dist/ringwall.mjs");
    await writeFile(
      cli,
      (await readFile(cli, "utf8")).replace(/^(#!.*\n)?/, `$&${DROP_OPTIONS}\n${USE_OLD_RULES}\n`),
    );
    const rules = join(context, "dist/rules.yaml");
    await writeFile(rules, await readFile(new URL("long-form-rules.yaml", import.meta.url)));
    await writeFile(join(context, "Dockerfile"), `FROM ${IMAGE}\nCOPY dist /opt/ringwall\n`);
    await workstation.run(`docker build --tag ${OLD_IMAGE} '${context}'`);
  } finally {
    await rm(root, { recursive: true, force: true });
  }
}
