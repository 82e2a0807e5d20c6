#!/usr/bin/env bash
# Installs the CLI's locked dependencies into the action's own checkout, and runs the sources from there.
source "$GITHUB_ACTION_PATH/common.sh"

cd -P "$GITHUB_ACTION_PATH/../.."
# Caches in the home folder would outlive the job, and an earlier job could have changed them.
export npm_config_cache=$cli/npm XDG_CACHE_HOME=$cli/cache XDG_STATE_HOME=$cli/state

pnpm=$(node -p 'require("./package.json").packageManager')
npx -y "$pnpm" install --frozen-lockfile --prod --ignore-scripts --filter '@ringwall/cli...' \
  --store-dir "$cli/store" --reporter=append-only

mkdir -p "$cli/bin"
printf '#!/usr/bin/env bash\nexec %q %q "$@"\n' \
  "$(command -v node)" "$PWD/packages/operator/cli/src/main.ts" >"$cli/bin/ringwall"
chmod +x "$cli/bin/ringwall"
ringwall version
