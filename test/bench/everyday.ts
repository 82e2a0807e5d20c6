/**
 * Times the commands of the installed CLI and the console's screens, and prints a Markdown table.
 * test/README.md lists its variables.
 */
import { createTestPerson } from "@ringwall/testkit";
import { launchBrowser } from "../support/browser/browser.ts";
import { ConsoleProcess } from "../support/browser/console-process.ts";
import { ROOT } from "../support/plane/paths.ts";
import { endedChildrenCpuMs } from "../support/process-figures.ts";
import { percentiles } from "../support/timing.ts";
import { everydayCommands } from "./everyday/commands.ts";
import { Installation } from "./everyday/installation.ts";
import { ConsoleTab, SCREENS } from "./everyday/screens.ts";
import { report, reportMachine } from "./harness.ts";

const SIZES = (process.env.RINGWALL_BENCH_SIZES ?? "100,10000").split(",").map(Number);
const ROUNDS = Number(process.env.RINGWALL_BENCH_ROUNDS ?? 3);
const { RINGWALL_BENCH_BASELINE: BASELINE, RINGWALL_BENCH_PROFILE: PROFILE } = process.env;
const CHECKOUTS = BASELINE === undefined ? [ROOT] : [ROOT, BASELINE];

/** One run of a command, or one visit of a screen. */
interface Sample {
  readonly what: string;
  readonly column: string;
  readonly wallMs: number;
  /** Of the CLI or the browser. */
  readonly cpuMs: number;
}

/** Runs each size on a control plane of its own. */
export async function bench(): Promise<void> {
  reportMachine("everyday");
  const samples: Sample[] = [];
  for (const size of SIZES) {
    await using installation = await Installation.start(size, CHECKOUTS);
    const timeOf = (checkout: number): Timer => {
      const column = `${size.toLocaleString("en")}${checkout === 0 ? "" : ", baseline"}`;
      return async (what, clientCpuMs, action) => {
        const [cpuBefore, serverBefore] = [await clientCpuMs(), installation.serverCpuMs];
        const beganMs = performance.now();
        await action();
        const wallMs = Math.round(performance.now() - beganMs);
        const serverCpuMs = Math.round(installation.serverCpuMs - serverBefore);
        const cpuMs = Math.round((await clientCpuMs()) - cpuBefore);
        samples.push({ what, column, wallMs, cpuMs });
        report({ bench: "everyday", case: what, workloads: column, wallMs, cpuMs, serverCpuMs });
      };
    };
    for (let round = 0; round < ROUNDS; round += 1)
      for (const checkout of CHECKOUTS.keys())
        await timeCommands(
          installation,
          checkout,
          round * CHECKOUTS.length + checkout,
          timeOf(checkout),
        );
    for (const checkout of CHECKOUTS.keys())
      await timeScreens(installation, checkout, timeOf(checkout));
  }
  printTable(samples);
}

type Timer = (
  what: string,
  clientCpuMs: () => number | Promise<number>,
  action: () => Promise<void>,
) => Promise<void>;

async function timeCommands(
  installation: Installation,
  checkout: number,
  run: number,
  time: Timer,
): Promise<void> {
  for (const { line, shows, prepare } of everydayCommands(installation, run)) {
    prepare?.();
    const name = `${installation.estate.workloads.length} ${checkout} ${line}`.replace(/\W+/g, "-");
    const profiling = [
      "--cpu-prof",
      `--cpu-prof-dir=${PROFILE}`,
      `--cpu-prof-name=${name}.cpuprofile`,
    ];
    await time(`\`${line}\``, endedChildrenCpuMs, async () => {
      const output = await installation.ringwall(line, checkout, PROFILE ? profiling : []);
      if (!shows.test(output))
        throw new Error(`ringwall ${line} did not show ${shows}:\n${output.slice(0, 2000)}`);
    });
  }
}

async function timeScreens(
  installation: Installation,
  checkout: number,
  time: Timer,
): Promise<void> {
  const observer = await createTestPerson(
    installation.plane.nats.url,
    `ann-${checkout}`,
    "observer",
  );
  await using started = new AsyncDisposableStack();
  const main = installation.command(checkout);
  const server = await ConsoleProcess.start(["--context", observer], 0, ROOT, main);
  started.defer(() => server.stop());
  const browser = started.use(await launchBrowser());
  const tab = await ConsoleTab.open(browser, server.url);
  const cpuMs = async () => (await tab.usage()).cpuMs;
  const [[first, ...start], ...others] = SCREENS;
  for (let round = 0; round < ROUNDS; round += 1) {
    await time(`console: loading, to ${first}`, cpuMs, () => tab.load(...start));
    for (const [name, search, selector] of others) {
      await time(`console: ${name}`, cpuMs, () => tab.visit(search, selector));
      if (name === "Workloads")
        await time("console: its filter", cpuMs, () => tab.find("app-7-db"));
    }
  }
  report({
    bench: "everyday",
    case: "the tab's memory",
    MiB: Math.round((await tab.usage()).tabMiB),
  });
}

function printTable(samples: readonly Sample[]): void {
  const columns = [...new Set(samples.map(({ column }) => column))];
  const seconds = (times: readonly number[]) => (percentiles(times).p50 / 1000).toFixed(2);
  const rows = [...Map.groupBy(samples, ({ what }) => what)].map(([what, own]) => [
    what,
    ...columns.flatMap((wanted) => {
      const cell = own.filter(({ column }) => column === wanted);
      return [seconds(cell.map(({ wallMs }) => wallMs)), seconds(cell.map(({ cpuMs }) => cpuMs))];
    }),
  ]);
  const head = [
    "command or screen",
    ...columns.flatMap((each) => [`${each}: wall (s)`, "CPU (s)"]),
  ];
  for (const row of [head, head.map(() => "---"), ...rows])
    process.stdout.write(`| ${row.join(" | ")} |\n`);
}
