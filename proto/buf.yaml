version: v2
lint:
  use:
    - STANDARD
    - COMMENTS
  except:
    - COMMENT_ONEOF
  # Comments are required in the public API, because docs/reference/grpc-api.md is generated from them.
  ignore_only:
    COMMENTS:
      - tidemark/internal
  ignore:
    - google
    - grpc
breaking:
  use:
    - FILE
  # This package only stays wire-compatible, which test/integration/compatibility checks.
  ignore:
    - tidemark/internal
