// Writes a golden file of the alert sender's record: `node make-golden.ts FILE`. Never overwrites one.
import { writeFile } from "node:fs/promises";
import { create, toBinary } from "@bufbuild/protobuf";
import { names } from "@ringwall/streams";
import { AlertStateSchema } from "@ringwall/wire";
import { AlertEvaluator } from "../../../../services/version-keeper/src/alerts/alert-evaluator.ts";
import { setSinks } from "../../../../services/version-keeper/src/alerts/alert-queue.ts";
import { DELAY_MS, observe, SINKS, START_MS } from "./incident.ts";

const [file] = process.argv.slice(2);
if (file === undefined) throw new Error("usage: make-golden.ts FILE");

const state = create(AlertStateSchema, { revision: 7n, writer: "keeper-1" });
setSinks(state, SINKS);
observe(new AlertEvaluator("prod", DELAY_MS), state, ["db-1"], START_MS);
const outcome = { problem: "HTTP 503", deliveredUnixMs: BigInt(START_MS), dropped: 2 };
state.sinks = state.sinks.map((sink) => ({ ...sink, ...outcome }));
const payload = Buffer.from(toBinary(AlertStateSchema, state)).toString("base64");
const record = { subject: names("rw").alertState, payload };
await writeFile(file, `${JSON.stringify(record, undefined, 2)}\n`, { flag: "wx" });
