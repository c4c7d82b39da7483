version: v2
lint:
  use:
    - STANDARD
  ignore:
    - google
    - grpc
breaking:
  use:
    - FILE
  # This package only stays wire-compatible, which test/integration/compatibility checks.
  ignore:
    - tidemark/internal
