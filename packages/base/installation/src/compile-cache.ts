import { existsSync, mkdirSync, realpathSync, statSync } from "node:fs";
import module from "node:module";
import { basename, dirname, join } from "node:path";
import {
  type Environment,
  INSTALLATION_ROOT,
  IS_CHECKOUT,
  userCacheDirectory,
} from "./installation.ts";

const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;

/** Caches the compiled code of modules that this process loads from now on. Never throws or prints. */
export function enableCompileCache(): void {
  const directory = compileCacheDirectory(process.env);
  if (directory !== undefined) module.enableCompileCache(directory);
}

/** Returns `environment` for another Node process, with the compile cache if there is a safe one. */
export function withCompileCache(environment: Environment): Environment {
  const directory = compileCacheDirectory(environment);
  return directory === undefined ? environment : { NODE_COMPILE_CACHE: directory, ...environment };
}

function compileCacheDirectory(environment: Environment): string | undefined {
  if (environment.NODE_DISABLE_COMPILE_CACHE !== undefined) return undefined;
  // A user who can write to this folder can also change the dependencies beside it.
  if (IS_CHECKOUT) return join(INSTALLATION_ROOT, "node_modules/.cache/ringwall/compiled");
  try {
    return makePrivateDirectory(join(userCacheDirectory(environment), "compiled"));
  } catch {
    return undefined;
  }
}

/**
 * Creates a directory if it is missing, and returns its real path. Throws if a user other than this one
 * and root could change its contents, because Node runs cached code without authenticating it. That
 * includes root with another user's HOME, as under `sudo -E`; nothing is created there.
 */
export function makePrivateDirectory(path: string): string {
  const directory = makeProtectedDirectory(path);
  if ((statSync(directory).mode & WRITABLE_BY_OTHERS) !== 0) throw new Error(`${path} is shared`);
  return directory;
}

/** Allows a sticky directory such as /tmp, in which other users cannot replace our entries. */
function makeProtectedDirectory(path: string): string {
  if (!existsSync(path)) {
    const parent = makeProtectedDirectory(dirname(path));
    // `recursive` accepts a directory that a concurrent run has just created.
    mkdirSync(join(parent, basename(path)), { recursive: true, mode: 0o700 });
  }
  const real = realpathSync(path);
  for (let each = real; ; each = dirname(each)) {
    const { uid, mode } = statSync(each);
    const isShared = (mode & WRITABLE_BY_OTHERS) !== 0 && (mode & STICKY) === 0;
    if (isShared || (uid !== 0 && uid !== process.geteuid?.()))
      throw new Error(`${each} is shared`);
    if (dirname(each) === each) return real;
  }
}
