version: v2
clean: true
inputs:
  - directory: services/agent/proto
plugins:
  - local: protoc-gen-es
    out: services/agent/src/nri/gen
    opt:
      - target=ts
      - import_extension=ts
      - erasable_syntax=true
