packages:
  - packages/*
  - packages/*/*
  - services/*
  - test

overrides:
  # One NATS client core: the services package names a pre-release of it.
  "@nats-io/nats-core": 3.5.0
  # Tests use only this client's message types.
  "@googleapis/chat>googleapis-common": "-"

# No dependency runs an install script. These work without theirs.
allowBuilds:
  "@bufbuild/buf": false
  cpu-features: false
  esbuild: false
  koffi: false
  pnpm: false
  protobufjs: false
  ssh2: false

# The bus extends this client's transport, which the package does not export.
patchedDependencies:
  "@nats-io/transport-node@3.5.0": packages/runtime/bus/patches/@nats-io__transport-node@3.5.0.patch
