packages:
  - packages/*
  - packages/*/*
  - services/*
  - test

overrides:
  # One NATS client core: the services package names a pre-release of it.
  "@nats-io/nats-core": 3.4.0
  # The Kubernetes client asks for undici 8, which fails to load on Node 20.
  "@kubernetes/client-node>undici": 7.30.5
  # Tests use only this client's message types.
  "@googleapis/chat>googleapis-common": "-"

# koffi's install script only compiles on platforms for which it ships no binary.
ignoredBuiltDependencies:
  - koffi
