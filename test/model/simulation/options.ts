import { parseArgs } from "node:util";
import type { Mutation } from "./mutations/mutation.ts";
import { MUTATIONS } from "./mutations/mutations.ts";

/** Command-line options of the simulator. */
export interface Options {
  readonly seeds: readonly number[];
  readonly steps: number;
  readonly partitions: number;
  /** If true, omits cluster faults: lagging replicas and streams without a leader. */
  readonly singleServer: boolean;
  readonly workers: number;
  readonly keep: string | undefined;
  readonly mutation: Mutation | undefined;
  /** If true, runs the corpus instead of a range of seeds. */
  readonly corpus: boolean;
  /** Runs one in this many seeds of the corpus. */
  readonly sample: number;
  readonly shrink: boolean;
  /** No further seed is started after this many milliseconds. */
  readonly limitMs: number;
  /** If true, prints the result of each seed. */
  readonly verbose: boolean;
}

/** Text of `--help`. */
export const HELP = `Simulates a whole control plane under faults and checks its invariants.

  --seed S          first seed, or several with commas; default 1;
                    from 1000000000 on, with deny, pass and outbound rules;
                    from 2000000000 on, also with pods and other guests;
                    from 2050000000 to 2099999999, also with wide sets;
                    from 2100000000 on, also with outages that outlast a removal marker;
                    from 2120000000 on, also with workloads that are forgotten and return;
                    from 2130000000 on, also with restarts from old and damaged snapshots;
                    from 2140000000 on, with steps of the server's clock instead of those three
  --seeds K         how many seeds from each first one; default 1
  --steps N         steps of the schedule: an operation or a fault, then some time; default 500
  --partitions P    partitions of REGISTRY; default 4, outside it is 64
  --single-server   leaves out the faults of a NATS cluster
  --workers W       processes; default 1
  --keep STEPS      only these actions happen, such as 3,17,20-25: a shrunk schedule
  --mutation NAME   breaks the product on purpose; see mutations/
  --corpus          the seeds of the corpus, each with its own steps and partitions
  --sample N        with --corpus, only every Nth seed; default 1
  --limit SECONDS   begins no further seed after this time; default a day
  --no-shrink       prints a violation as it is
  --verbose         prints every seed
`;

/** Parses the command line. Throws RangeError for a value that is out of range. */
export function readOptions(argv: readonly string[]): Options {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      seed: { type: "string", default: "1" },
      seeds: { type: "string", default: "1" },
      steps: { type: "string", default: "500" },
      partitions: { type: "string", default: "4" },
      workers: { type: "string", default: "1" },
      limit: { type: "string", default: "86400" },
      sample: { type: "string", default: "1" },
      keep: { type: "string" },
      mutation: { type: "string" },
      "single-server": { type: "boolean", default: false },
      corpus: { type: "boolean", default: false },
      "no-shrink": { type: "boolean", default: false },
      verbose: { type: "boolean", default: false },
    },
    strict: true,
    allowPositionals: false,
  });
  const mutation = MUTATIONS.find(({ name }) => name === values.mutation);
  if (values.mutation !== undefined && mutation === undefined) {
    const known = MUTATIONS.map(({ name }) => name).join(", ");
    throw new RangeError(`--mutation "${values.mutation}" is none of ${known}`);
  }
  const length = whole("seeds", values.seeds, 1, 1_000_000);
  const firsts = values.seed.split(",").map((text) => whole("seed", text, 0, 2 ** 31));
  return {
    seeds: firsts.flatMap((first) => Array.from({ length }, (_, index) => first + index)),
    steps: whole("steps", values.steps, 1, 100_000),
    partitions: whole("partitions", values.partitions, 1, 64),
    workers: whole("workers", values.workers, 1, 64),
    limitMs: 1000 * whole("limit", values.limit, 1, 86_400),
    singleServer: values["single-server"],
    keep: values.keep,
    mutation,
    corpus: values.corpus,
    sample: whole("sample", values.sample, 1, 1000),
    shrink: !values["no-shrink"],
    verbose: values.verbose,
  };
}

function whole(name: string, text: string, least: number, most: number): number {
  const value = /^\d{1,10}$/.test(text) ? Number(text) : Number.NaN;
  if (!(value >= least && value <= most)) {
    throw new RangeError(
      `--${name} is "${text}"; it must be a whole number from ${least} to ${most}`,
    );
  }
  return value;
}
