// Chooses the program of the image by its first argument.
const ENTRIES = [
  "control-plane",
  "registrar",
  "renderer",
  "version-keeper",
  "agent-gateway",
  "flow-keeper",
  "agent",
  "ringwall",
];
const [, , entry = "help", ...rest] = process.argv;

if (entry === "health") {
  const { spawnSync } = await import("node:child_process");
  process.exit(spawnSync("bash", ["/opt/ringwall/health.sh"], { stdio: "inherit" }).status ?? 1);
} else if (ENTRIES.includes(entry)) {
  process.argv = [process.argv[0], `/opt/ringwall/${entry}.mjs`, ...rest];
  await import(`./${entry}.mjs`);
} else {
  process.stderr.write(`usage: docker run ringwall ${ENTRIES.join("|")} [options]\n`);
  process.exit(entry === "help" ? 0 : 2);
}
