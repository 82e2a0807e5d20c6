import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const EMPTY_TREE = "4b825dc642cb6eb9a060e54bf8d69288fbee4904";
/** Small, so that a client that reads only the first page misses artifacts. */
const PAGE_SIZE = 2;
export const REPOSITORY_ID = 1;

/** A workflow run, with the REST API's field names. */
export interface Run {
  readonly event: string;
  readonly head_branch: string;
  readonly head_sha: string;
  readonly head_repository_id: number;
}

interface Artifact {
  readonly id: number;
  readonly name: string;
  readonly run: Run;
  readonly zip: Buffer;
  expired: boolean;
}

interface PullRequest {
  readonly number: number;
  head: string;
  body: string;
  state: string;
}

/** One repository on GitHub: a bare Git repository, and the REST calls that the action makes. */
export class GitHubRepository {
  readonly path: string;
  readonly socket: string;
  readonly artifacts: Artifact[] = [];
  readonly comments: string[] = [];
  readonly pulls: PullRequest[] = [];
  /** Secrets by environment. */
  readonly secrets: Record<string, Record<string, string>> = {};
  isPrivate = true;
  /** Requests whose URL matches fail. */
  failing: RegExp | undefined;

  readonly #server = createServer(async (request, response) => {
    const url = new URL(request.url ?? "", "http://api.github.localhost");
    const body = JSON.parse((await text(request)) || "{}");
    const next = () => {
      url.searchParams.set("page", String(Number(url.searchParams.get("page") ?? 1) + 1));
      response.setHeader("Link", `<${url}>; rel="next"`);
    };
    const isFailing = this.failing?.test(url.href);
    const answer = isFailing ? undefined : this.#answer(request.method, url, body, next);
    if (Buffer.isBuffer(answer)) return void response.end(answer);
    response.writeHead(answer === undefined ? 403 : 200, { "Content-Type": "application/json" });
    response.end(JSON.stringify(answer ?? { message: "refused" }));
  });

  constructor(path: string) {
    this.path = path;
    this.socket = `${path}.sock`;
  }

  async start(): Promise<this> {
    execFileSync("git", ["init", "-q", "--bare", "-b", "main", this.path]);
    await once(this.#server.listen(this.socket), "listening");
    return this;
  }

  close(): void {
    this.#server.close();
  }

  commitOf(ref: string): string {
    return execFileSync("git", ["rev-parse", ref], { cwd: this.path, encoding: "utf8" }).trim();
  }

  /** Stores a file as an artifact. Each artifact gets a run of its own, with the same id. */
  upload(name: string, file: string, run: Run): void {
    const archive = ["archive", "--format=zip", `--add-file=${file}`, EMPTY_TREE];
    const zip = execFileSync("git", archive, { cwd: this.path });
    this.artifacts.push({ id: this.artifacts.length, name, run, zip, expired: false });
  }

  #answer(method: string | undefined, url: URL, body: PullRequest, next: () => void): unknown {
    const path = url.pathname.replace("/repos/acme/policy/", "");
    const id = Number(/\d+/.exec(path));
    const query = url.searchParams;
    const describe = ({ id, name, expired, run: { event: _, ...run } }: Artifact) => ({
      name,
      expired,
      created_at: new Date(Date.UTC(2030, 0, 1, id)).toISOString(),
      archive_download_url: `${url.origin}/repos/acme/policy/actions/artifacts/${id}/zip`,
      workflow_run: { id, repository_id: REPOSITORY_ID, ...run },
    });
    switch (`${method} ${path.replace(/\d+/, "N")}`) {
      case "GET /repos/acme/policy":
        return { private: this.isPrivate };
      case "GET actions/artifacts": {
        const named = this.artifacts.filter(({ name }) => name === query.get("name")).reverse();
        const end = Number(query.get("page") ?? 1) * PAGE_SIZE;
        if (end < named.length) next();
        return { artifacts: named.slice(end - PAGE_SIZE, end).map(describe) };
      }
      case "GET actions/runs/N":
        return this.artifacts[id]?.run;
      case "GET actions/runs/N/artifacts":
        return { artifacts: this.artifacts.slice(id, id + 1).map(describe) };
      case "GET actions/artifacts/N/zip":
        return this.artifacts[id]?.zip;
      case "POST issues/N/comments":
        this.comments.push(body.body);
        return {};
      case "GET pulls":
        return this.pulls.filter(
          ({ head, state }) => `acme:${head}` === query.get("head") && state === query.get("state"),
        );
      case "POST pulls":
        if (this.pulls.some(({ head, state }) => head === body.head && state === "open")) return;
        this.pulls.push({ ...body, number: this.pulls.length + 1, state: "open" });
        return this.pulls.at(-1);
      case "PATCH pulls/N":
        return Object.assign(this.pulls[id - 1] ?? {}, body);
      default:
        return undefined;
    }
  }
}
