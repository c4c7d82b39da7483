"""The messages and stubs of the gRPC API. generate.sh writes this package."""
