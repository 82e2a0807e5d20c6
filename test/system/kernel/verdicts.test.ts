import { SeededRandom } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { SEED } from "../../support/seed.ts";
import { kernelSuite } from "./kernel-suite.ts";
import {
  type Document,
  drawPolicy,
  drawSettings,
  HOSTS,
  type HostSettings,
  OUTSIDER,
  TARGETS,
  targetText,
} from "./verdicts/draw.ts";
import { type Probe, VerdictFleet } from "./verdicts/fleet.ts";
import { checkOrderedPolicy } from "./verdicts/ordered.ts";
import {
  byExplain,
  byMatrix,
  byPlan,
  byTests,
  type Path,
  type PlannedConnections,
  type Prediction,
  testsOf,
} from "./verdicts/predictions.ts";

/** Each round and each ordered policy has its own seed, counting up from this one. */
const FIRST_SEED = Number(process.env.RINGWALL_SEED ?? SEED);
const ORDERED_POLICIES = Array.from(
  { length: Number(process.env.RINGWALL_ORDERED_SEEDS ?? 3) },
  (_, at) => at + 1,
);
/** Successive probe timeouts: the first for all probes, the others for allowed ones that timed out. */
const TIMEOUTS_MS = [1_000, 2_000, 5_000, 15_000];

type Settings = ReadonlyMap<string, HostSettings>;

/** The outcomes of real packets under one policy, and what `explain` predicted. */
interface Measurement {
  readonly outcomes: ReadonlyMap<Probe, string>;
  readonly explain: Prediction;
}

kernelSuite("verdicts on random fleets, policies and host settings", () => {
  let fleet: VerdictFleet;

  beforeAll(async () => {
    fleet = await VerdictFleet.open();
    // Agents get no policy before the first commit.
    const first = drawPolicy(new SeededRandom(FIRST_SEED));
    await fleet.read("apply", ...(await fleet.writeRepo("policy", first)));
  }, 300_000);

  afterAll(async () => {
    await fleet?.[Symbol.asyncDispose]();
  });

  /** Sends probes to a converged fleet. A reply can be late on a busy machine, but any other outcome is final. */
  async function send(probes: readonly Probe[], settings: Settings, explain: Prediction) {
    const outcomes = new Map<Probe, string>();
    let pending = probes;
    for (const timeoutMs of TIMEOUTS_MS) {
      if (pending.length === 0) break;
      for (const [probe, outcome] of await fleet.send(pending, timeoutMs)) {
        outcomes.set(probe, outcome);
      }
      pending = pending.filter(
        (each) => outcomes.get(each) === "silent" && expected(explain, each, settings) === "open",
      );
    }
    return outcomes;
  }

  /** Compares `explain`, `matrix` and `test` with real packets under the policy in force. */
  async function measure(
    policy: readonly Document[],
    settings: Settings,
    paths: readonly Path[],
  ): Promise<Measurement> {
    const probes = paths.flatMap((path) => TARGETS.map((target) => ({ path, target })));
    const explain = await byExplain(fleet.read, paths);
    const outcomes = await send(probes, settings, explain);
    compare("explain", explain, outcomes, settings);
    compare("matrix", await byMatrix(fleet.read), outcomes, settings);

    const kinds = ["allowed", "denied"] as const;
    const tests = kinds.map((kind) => testsOf(paths, kind));
    const repo = await fleet.writeRepo("tested", [...policy, ...tests]);
    const { failed } = await fleet.read<{ failed: { path: string }[] }>("test", ...repo);
    const enforced = policy.filter(({ mode }) => mode === "enforced").map(({ name }) => name);
    for (const kind of kinds) {
      compare(`test (${kind})`, byTests(failed, paths, kind, enforced), outcomes, settings);
    }
    return { outcomes, explain };
  }

  it.each([1, 2, 3])(
    "explain, test, matrix and plan --flows agree with real packets in round %i",
    {
      timeout: 1_200_000,
    },
    async (round) => {
      const chance = new SeededRandom(FIRST_SEED + round - 1);
      const settings = new Map(HOSTS.map((host) => [host, drawSettings(chance, host)]));
      await fleet.configure(settings);
      const paths = [...HOSTS, OUTSIDER].flatMap((from) =>
        fleet
          .addressesOf(from)
          .flatMap((source) =>
            HOSTS.filter((to) => to !== from).map((to) => ({ from, source, to })),
          ),
      );
      const [first, second] = [drawPolicy(chance), drawPolicy(chance)];

      await fleet.applyPolicy(first);
      const before = await measure(first, settings, paths);
      const repo = await fleet.writeRepo("policy", second);
      const plan = await fleet.read<{ connections: PlannedConnections }>(
        "plan",
        ...repo,
        "--flows",
      );
      await fleet.applyPolicy(second);
      const after = await measure(second, settings, paths);
      const { connections } = plan;
      compare(
        "plan (before)",
        byPlan(connections, "before", after.explain),
        before.outcomes,
        settings,
      );
      compare(
        "plan (after)",
        byPlan(connections, "after", before.explain),
        after.outcomes,
        settings,
      );

      const outcomes = [...before.outcomes.values(), ...after.outcomes.values()];
      const open = outcomes.filter((outcome) => outcome === "open").length;
      process.stdout.write(`round ${round}: ${open} of ${outcomes.length} connections passed\n`);
    },
  );

  // These run last, because the rulesets that they add stay in the repo.
  describe("with ordered rules", () => {
    const chance = new SeededRandom(FIRST_SEED);
    const settings = new Map(
      HOSTS.map((host) => [host, { ...drawSettings(chance, host), translations: [] }]),
    );

    beforeAll(() => fleet.configure(settings));

    it.each(ORDERED_POLICIES)(
      "the oracle and explain agree with real packets on policy %i",
      { timeout: 1_200_000 },
      async (number) => {
        const seed = FIRST_SEED + number - 1;
        const wrong = await checkOrderedPolicy(fleet, settings, new SeededRandom(seed));
        expect(
          wrong.slice(0, 10),
          `seed ${seed}, settings ${JSON.stringify([...settings])}`,
        ).toEqual([]);
      },
    );
  });
});

/**
 * The outcome that a prediction implies on a host with its own NAT rules, as the docs describe it: a
 * redirected connection passes if the dialled or the delivered port does, and a published port counts
 * as the dialled port.
 */
function expected(predict: Prediction, { path, target }: Probe, settings: Settings) {
  const redirect = settings
    .get(path.to)
    ?.translations.find(({ kind, dialled }) => kind === "redirect" && dialled === target);
  const ports = redirect === undefined ? [target] : [target, redirect.delivered];
  const verdicts = ports.map((port) => predict(path, port));
  if (verdicts.includes(true)) return "open";
  return verdicts.includes(undefined) ? undefined : "silent";
}

function compare(
  command: string,
  predict: Prediction,
  outcomes: Measurement["outcomes"],
  settings: Settings,
): void {
  const wrong = [...outcomes].flatMap(([probe, outcome]) => {
    const predicted = expected(predict, probe, settings);
    if (predicted === undefined || predicted === outcome) return [];
    const { path, target } = probe;
    const connection = `${path.from} (${path.source}) → ${path.to} ${targetText(target)}`;
    return [`${connection}: predicted ${predicted}, was ${outcome}`];
  });
  const context = `${command}, first seed ${FIRST_SEED}, settings ${JSON.stringify([...settings])}`;
  expect(wrong, context).toEqual([]);
}
