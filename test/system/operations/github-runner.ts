import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { runInNewContext } from "node:vm";
import { parse } from "yaml";
import { provideCondaProgram } from "../../../scripts/conda-program.ts";
import { cleanEnvironment, MAIN, NODE } from "../../support/cli/command.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { type GitHubRepository, REPOSITORY_ID } from "./github-api.ts";

const ACTION = "deploy/github-action";

type Values = Record<string, string>;

interface Step {
  readonly name?: string;
  readonly if?: string;
  readonly run?: string;
  readonly uses?: string;
  readonly env?: Values;
  readonly with?: Values;
}

/** A job of a workflow whose only step is the action. */
export interface Job {
  readonly if: string;
  readonly needs?: string;
  readonly environment?: string;
  readonly strategy?: { readonly matrix: { readonly env: readonly string[] } };
  readonly steps: readonly [Step];
}

/** What starts a workflow run. */
export interface Trigger {
  readonly event: string;
  readonly branch?: string;
  /** The event's commit. Default: the branch's newest. */
  readonly commit?: string;
  /** What a person entered for a manual run. */
  readonly entered?: Values;
  /** Runs only the jobs of this environment, as if the jobs that they need had passed. */
  readonly only?: string;
  /** Replaces inputs of the action. */
  readonly inputs?: Values;
  /** Runs the installation. Otherwise the CLI of the other tests stands in for its result. */
  readonly install?: boolean;
}

/** The result of a script or a job. */
export interface Outcome {
  readonly failed: boolean;
  readonly said: string;
}

/** Runs a script as a step with `shell: bash` does. */
export function shell(text: string, cwd: string, env: NodeJS.ProcessEnv): Promise<Outcome> {
  const args = ["--norc", "-eo", "pipefail", "-c", `exec 2>&1\n${text}`];
  return new Promise((resolve) => {
    execFile("bash", args, { cwd, env }, (error, said) =>
      resolve({ failed: error !== null, said }),
    );
  });
}

/** The expressions in the guide and the action are also valid JavaScript. */
function expand(values: Values | undefined, context: object): Values {
  const evaluate = (_: string, code: string) => runInNewContext(code, { ...context }) ?? "";
  const entries = Object.entries(values ?? {});
  return Object.fromEntries(
    entries.map(([key, value]) => [key, String(value).replace(/\$\{\{(.*?)\}\}/g, evaluate)]),
  );
}

/** A condition without a status function implies `success()`. */
function isDue(condition = "true", context: object, failed: boolean): boolean {
  if (failed && !/(always|success)\(\)/.test(condition)) return false;
  return runInNewContext(condition, { ...context, always: () => true, success: () => !failed });
}

/**
 * A permanent runner for the action, with the real `gh`. All jobs share its home and its workspace.
 * Unlike GitHub's runner, it does not empty the temporary folder, so that leftovers show.
 */
export class Runner {
  readonly path: string;
  readonly #gh = provideCondaProgram("gh");

  constructor(path: string) {
    this.path = path;
    for (const name of ["home", "temp", "workspace", "gh", "action"]) {
      mkdirSync(join(path, name), { recursive: true });
    }
  }

  /** Runs a workflow's jobs in order. Returns the outcomes of those that ran, by environment. */
  async run(jobs: Record<string, Job>, repository: GitHubRepository, trigger: Trigger) {
    const number = trigger.event === "pull_request" ? 7 : undefined;
    const event = { number, repository: { default_branch: "main" } };
    const github = { event_name: trigger.event, event, token: "token" };
    const outcomes: Record<string, Outcome> = {};
    const passed = new Set<string>();
    for (const [name, job] of Object.entries(jobs)) {
      const isBlocked = job.needs !== undefined && !passed.has(job.needs);
      if (!isDue(job.if, { github }, isBlocked)) continue;
      const secrets = repository.secrets[job.environment ?? ""] ?? {};
      passed.add(name);
      for (const env of job.strategy?.matrix.env ?? [undefined]) {
        const given = expand(job.steps[0].with, {
          github,
          secrets,
          matrix: { env },
          inputs: trigger.entered ?? {},
        });
        const { environment = "" } = given;
        if (trigger.only !== undefined && trigger.only !== environment) continue;
        const inputs = { keys: "", arguments: "", ...given, ...trigger.inputs };
        const outcome = await this.#runAction(repository, trigger, { github, inputs });
        outcomes[environment] = outcome;
        if (outcome.failed) passed.delete(name);
      }
    }
    return outcomes;
  }

  async #runAction(repository: GitHubRepository, trigger: Trigger, given: object) {
    const { event, branch = "main", install = false } = trigger;
    const temp = join(this.path, "temp");
    const context = { ...given, runner: { temp } };
    const action = join(install ? await this.#downloadAction() : ROOT, ACTION);
    writeFileSync(join(this.path, "gh/config.yml"), `http_unix_socket: ${repository.socket}\n`);
    const variables = this.#variables(action, trigger);
    const steps: Step[] = parse(readFileSync(join(action, "action.yml"), "utf8")).runs.steps;
    const outcome = { failed: false, said: "" };
    for (const step of steps) {
      if (!isDue(step.if, context, outcome.failed)) continue;
      // This runner's Node is already on its PATH.
      if (step.uses?.startsWith("actions/setup-node@")) continue;
      const inputs = expand(step.with, context);
      if (step.uses?.startsWith("actions/upload-artifact@")) {
        const { name = "", path = "" } = inputs;
        const head = { head_branch: branch, head_sha: repository.commitOf(branch) };
        const run = { event, ...head, head_repository_id: REPOSITORY_ID };
        if (existsSync(path)) repository.upload(name, path, run);
      } else if (step.name === "Install the CLI" && !install) {
        mkdirSync(join(temp, "ringwall-cli/bin"), { recursive: true });
        const program = `#!/bin/sh\nexec '${NODE}' '${MAIN}' "$@"\n`;
        writeFileSync(join(temp, "ringwall-cli/bin/ringwall"), program, { mode: 0o755 });
      } else {
        const script = step.run ?? checkoutScript(repository, trigger, inputs);
        const env = { ...variables, ...expand(step.env, context) };
        const { failed, said } = await shell(script, join(this.path, "workspace"), env);
        outcome.failed ||= failed;
        outcome.said += said;
      }
    }
    return outcome;
  }

  /** Copies the tracked files, as in the archive that GitHub downloads. */
  async #downloadAction(): Promise<string> {
    const target = join(this.path, "action");
    rmSync(join(this.path, "temp/ringwall-cli"), { recursive: true, force: true });
    const copy = `git ls-files -z | tar -c --null --ignore-failed-read -T - | tar -x -C '${target}'`;
    const { failed, said } = await shell(copy, ROOT, process.env);
    if (failed) throw new Error(said);
    return target;
  }

  #variables(action: string, { event, branch = "main" }: Trigger): NodeJS.ProcessEnv {
    const inherited = cleanEnvironment();
    return {
      ...inherited,
      PATH: [dirname(NODE), inherited.PATH, dirname(this.#gh)].join(delimiter),
      HOME: join(this.path, "home"),
      npm_config_userconfig: inherited.npm_config_userconfig ?? join(homedir(), ".npmrc"),
      CI: "true",
      GH_CONFIG_DIR: join(this.path, "gh"),
      GH_HOST: "github.localhost",
      GH_TELEMETRY: "false",
      GITHUB_ACTION_PATH: action,
      GITHUB_EVENT_NAME: event,
      GITHUB_REF: `refs/heads/${branch}`,
      GITHUB_REF_NAME: branch,
      GITHUB_REPOSITORY: "acme/policy",
      GITHUB_REPOSITORY_OWNER: "acme",
      GITHUB_STEP_SUMMARY: join(this.path, "summary.md"),
      RUNNER_TEMP: join(this.path, "temp"),
    };
  }
}

/** Stands in for actions/checkout, which keeps the workspace if it has the same repository. */
function checkoutScript({ path }: GitHubRepository, trigger: Trigger, inputs: Values): string {
  const { branch = "main", commit = `origin/${branch}` } = trigger;
  const depth = inputs["fetch-depth"] === "0" ? "" : "--depth 1";
  const pushUrl = inputs["persist-credentials"] === "false" ? "/no-credentials" : path;
  return `
    if [ "$(git config -f .git/config remote.origin.url)" != '${path}' ]; then
      find . -mindepth 1 -delete; git init -q -b main; git remote add origin '${path}'
    fi
    git config remote.origin.pushurl '${pushUrl}'
    git fetch -q --prune ${depth} origin
    git update-ref refs/remotes/origin/${branch} ${commit}
    git checkout -qf -B ${branch} origin/${branch}; git clean -qffdx`;
}
