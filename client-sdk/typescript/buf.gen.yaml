version: v2
clean: true
inputs:
  - directory: ../../proto/proto
    paths:
      - ../../proto/proto/seatgrid/v1/bundles.proto
      - ../../proto/proto/seatgrid/v1/changes.proto
      - ../../proto/proto/seatgrid/v1/cluster.proto
      - ../../proto/proto/seatgrid/v1/feed.proto
      - ../../proto/proto/seatgrid/v1/inventory.proto
      - ../../proto/proto/seatgrid/v1/management.proto
      - ../../proto/proto/seatgrid/v1/seasons.proto
      - ../../proto/proto/seatgrid/v1/types.proto
      - ../../proto/proto/seatgrid/v1/waitlist.proto
plugins:
  - local: protoc-gen-ts_proto
    out: src/generated
    strategy: all
    opt:
      - enumsAsLiterals=true
      - forceLong=bigint
      - importSuffix=.js
      - oneof=unions-value
      - outputJsonMethods=false
      - outputServices=generic-definitions
      - removeEnumPrefix=true
      - unrecognizedEnum=false
      - useExactTypes=false
