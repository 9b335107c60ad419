version: v2
modules:
  - path: proto
    lint:
      use:
        - STANDARD
      rpc_allow_google_protobuf_empty_requests: false
  # Published standards, kept as they are: gRPC health and reflection.
  - path: proto-vendor
    lint:
      ignore:
        - proto-vendor
    breaking:
      ignore:
        - proto-vendor
breaking:
  use:
    - FILE
    - PACKAGE_MESSAGE_NO_DELETE
  except:
    # A message may move to another file of its package, which imports the new one publicly.
    - MESSAGE_NO_DELETE
