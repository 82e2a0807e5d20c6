// Importing this ends the process if Node is older than the checkout needs.
import { readFileSync } from "node:fs";

const { engines } = JSON.parse(readFileSync(new URL("../package.json", import.meta.url), "utf8"));
const oldest = Number(engines.node.replace(">=", ""));
if (Number.parseInt(process.versions.node, 10) < oldest) {
  process.stderr.write(
    `Node ${process.versions.node} is too old: install Node ${oldest} or newer, then start again.\n`,
  );
  process.exit(1);
}
