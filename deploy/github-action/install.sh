#!/usr/bin/env bash
# Installs the CLI's locked dependencies into the action's own checkout, and runs the sources from there.
source "$GITHUB_ACTION_PATH/common.sh"

cd -P "$GITHUB_ACTION_PATH/../.."
# Caches in the home folder would outlive the job, and an earlier job could have changed them.
export npm_config_cache=$cli/npm XDG_CACHE_HOME=$cli/cache XDG_STATE_HOME=$cli/state

pnpm=$(node -p 'require("./package.json").packageManager')
npx -y "$pnpm" install --frozen-lockfile --prod --ignore-scripts --filter '@ringwall/cli...' \
  --store-dir "$cli/store" --reporter=append-only

# Only Node 24 runs TypeScript, and npm has no official build of it. esbuild lets any supported Node run the sources.
esbuild=$(node -p 'require("./package.json").devDependencies.esbuild')
npm install --prefix "$cli" --ignore-scripts --no-audit --no-fund --no-save "esbuild@$esbuild"
cp scripts/typescript-hooks.mjs "$cli"
echo 'import { register } from "node:module"; register("./typescript-hooks.mjs", import.meta.url);' >"$cli/register.mjs"

mkdir -p "$cli/bin"
printf '#!/usr/bin/env bash\nexec %q --import %q %q "$@"\n' \
  "$(command -v node)" "$cli/register.mjs" "$PWD/packages/operator/cli/src/main.ts" >"$cli/bin/ringwall"
chmod +x "$cli/bin/ringwall"
ringwall version
