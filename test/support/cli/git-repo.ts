import { execFileSync } from "node:child_process";
import { globSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { RINGWALL, writeManifest, writeTarget } from "@ringwall/declared";

/** Returns a ruleset that opens one port of a team's workloads. */
export function rulesetText(name: string, port: number, team = "shop"): string {
  return `kind: Ruleset
name: ${name}
scope: team=${team}
rules:
  - peers: [{cidr: 10.0.0.0/8}]
    entries: [{protocol: tcp, ports: [${port}]}]
`;
}

/** Returns a workload's Inventory, in a layout that every edit by `ringwall` changes. */
export function inventoryText(workload: string, rack: number, more = ""): string {
  return `# Kept in Git.\nkind: Inventory\nname: ${workload}\nworkload: ${workload}\nlabels: {rack: "${rack}"}\n${more}`;
}

/** Returns the path of a ruleset or an Inventory in a layer. */
export function documentPath(kind: string, name: string): string {
  return `policy/${kind}/${name}/${kind}.yaml`;
}

/** A declared repo in a real Git checkout. */
export class GitRepo {
  readonly root: string;
  gateway: string;

  private constructor(root: string, gateway: string) {
    this.root = root;
    this.gateway = gateway;
  }

  /** Creates a repo without documents. */
  static create(root: string, gateway: string, environments: readonly string[]): GitRepo {
    const repo = new GitRepo(root, gateway);
    for (const each of environments) {
      repo.write(`targets/${each}.yaml`, writeTarget(gateway, each, "linux"));
    }
    const manifest = writeManifest(RINGWALL, [...RINGWALL.types.keys()], []);
    repo.write(`gateways/${gateway}/manifest.yaml`, manifest);
    repo.git("init", "-q", "-b", "main");
    return repo;
  }

  /** Checks out a Git bundle in the new folder `root`. */
  static fromBundle(bundle: string, root: string, gateway: string): GitRepo {
    execFileSync("git", ["clone", "-q", "-b", "main", bundle, root]);
    return new GitRepo(root, gateway);
  }

  git(...args: readonly string[]): string {
    const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
    const options = { cwd: this.root, encoding: "utf8" } as const;
    return execFileSync("git", [...identity, ...args], options).trimEnd();
  }

  /** Commits all files, and returns the revision. */
  commit(message = "change"): string {
    this.git("add", "-A");
    this.git("commit", "-q", "--allow-empty", "-m", message);
    return this.git("rev-parse", "HEAD");
  }

  clone(root: string, ...options: readonly string[]): GitRepo {
    this.git("clone", "-q", ...options, `file://${this.root}`, root);
    return new GitRepo(root, this.gateway);
  }

  /** Renames the folder below `gateways/`, and changes all targets. */
  rename(gateway: string): void {
    renameSync(join(this.root, "gateways", this.gateway), join(this.root, "gateways", gateway));
    this.gateway = gateway;
    for (const name of globSync("*.yaml", { cwd: join(this.root, "targets") })) {
      this.write(`targets/${name}`, writeTarget(gateway, basename(name, ".yaml"), "linux"));
    }
  }

  write(name: string, text: string): void {
    mkdirSync(dirname(join(this.root, name)), { recursive: true });
    writeFileSync(join(this.root, name), text);
  }

  /** Writes a document to the base or to an environment's overlay. Without a text, deletes it. */
  put(path: string, text: string | undefined, environment?: string): void {
    const name = `${this.#folder(environment)}/${path}`;
    if (text === undefined)
      rmSync(dirname(join(this.root, name)), { recursive: true, force: true });
    else this.write(name, text);
  }

  /** Returns the texts of the base or of an environment's overlay, by path. */
  layer(environment?: string): Map<string, string> {
    const cwd = join(this.root, this.#folder(environment));
    const paths = globSync("**/*.yaml", { cwd }).sort();
    return new Map(paths.map((path) => [path, readFileSync(join(cwd, path), "utf8")]));
  }

  /** Returns the texts that are in effect in an environment, by path. */
  documents(environment: string): Map<string, string> {
    return new Map([...this.layer(), ...this.layer(environment)]);
  }

  /** The options that select this repo for `prod`. */
  get options(): string[] {
    return ["--repo", this.root, "--env", "prod"];
  }

  #folder(environment: string | undefined): string {
    return `gateways/${this.gateway}/${environment ? `modes/${environment}/` : ""}resources`;
  }
}
