#!/usr/bin/env node
// Conservative syntax: this file must also run on a Node that is too old for the CLI.
var oldest = require("./package.json").engines.node.replace(">=", "");
if (Number.parseInt(process.versions.node, 10) < Number(oldest)) {
  process.stderr.write(
    `ringwall needs Node ${oldest} or newer; this is Node ${process.versions.node}\n`,
  );
  process.exitCode = 1;
} else {
  import("./ringwall.mjs");
}
