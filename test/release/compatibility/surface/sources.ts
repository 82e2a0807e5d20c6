import { join } from "node:path";
import type { Node, SourceFile } from "typescript/unstable/ast";
import { API, type Checker } from "typescript/unstable/sync";

/** The type-checked product sources of a checkout, without tests. */
export interface Sources extends Disposable {
  readonly root: string;
  readonly checker: Checker;
  /** Returns the source file at an absolute path. */
  file(path: string): SourceFile;
  /** Returns the source files whose path from the root matches `pattern`. */
  files(pattern: RegExp): SourceFile[];
}

const TEST_CODE = /\.test\.ts$|\/(?:testing|testkit|test-server|node_modules)\//;

/** Opens a checkout with the TypeScript compiler. */
export function openSources(root: string): Sources {
  const api = new API({ cwd: root });
  const config = join(root, "tsconfig.json");
  const project = api.updateSnapshot({ openProjects: [config] }).getProject(config);
  if (project === undefined) throw new Error(`cannot open ${config}`);
  const file = (path: string): SourceFile => {
    const found = project.program.getSourceFile(path);
    if (found === undefined) throw new Error(`${path} is not part of ${config}`);
    return found;
  };
  const files = (pattern: RegExp): SourceFile[] =>
    project.rootFiles
      .map((path) => path.slice(root.length + 1))
      .filter((path) => pattern.test(path) && !TEST_CODE.test(path))
      .map((path) => file(join(root, path)));
  return { root, checker: project.checker, file, files, [Symbol.dispose]: () => api.close() };
}

/** Returns `node` and all nodes below it, except the subtrees for which `skip` is true. */
export function descendants(node: Node, skip: (node: Node) => boolean = () => false): Node[] {
  const found: Node[] = [];
  const visit = (each: Node): undefined => {
    if (skip(each)) return;
    found.push(each);
    each.forEachChild(visit);
  };
  visit(node);
  return found;
}
