// Mutation testing: shows that the agreement tests catch bugs in rule evaluation.
//
// `.ci/run rule-mutations -- [--mutation NAME] [--seeds N]`. Those that send packets need root.
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { readFlags } from "../../support/flags.ts";
import { MUTATIONS } from "./mutations.ts";

const USAGE = "usage: rule-mutations [--mutation NAME] [--seeds N]\n";
const values = readFlags(USAGE, {
  mutation: { type: "string" },
  seeds: { type: "string", default: "200" },
});

function agreement(...flags: readonly string[]): { status: number | null; stdout: string } {
  const script = join(import.meta.dirname, "run.ts");
  return spawnSync(process.execPath, [script, ...flags], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
  });
}

/** Whether each seed passes without a mutation. A real bug would make every mutation look caught. */
const cleanRuns = new Map<string, boolean>();

function passesUnmutated(flags: readonly string[]): boolean {
  const passes = cleanRuns.get(flags.join()) ?? agreement(...flags).status === 0;
  cleanRuns.set(flags.join(), passes);
  return passes;
}

const wanted = MUTATIONS.filter(({ name }) => name === (values.mutation ?? name));
let caught = 0;
for (const { name, description, flags } of wanted) {
  const { stdout } = agreement(...flags, "--mutation", name, "--seeds", values.seeds);
  const [line = ""] = stdout.split("\n");
  const seed = /^seed (\d+):/.exec(line)?.[1];
  const isCaught =
    seed !== undefined && passesUnmutated([...flags, "--seed", seed, "--seeds", "1"]);
  if (isCaught) caught += 1;
  const detail =
    seed === undefined || isCaught ? line : `seed ${seed} fails without the mutation, too`;
  process.stdout.write(
    `${isCaught ? "caught" : "MISSED"}  ${name} (${description})\n        ${detail || "the run itself failed"}\n`,
  );
}
process.stdout.write(`${caught} passed, ${wanted.length - caught} failed\n`);
process.exitCode = caught === wanted.length && caught > 0 ? 0 : 1;
