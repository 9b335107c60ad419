from pathlib import Path
import grpc


def secure_channel(endpoint, options, ca_file, token):
    tls = grpc.ssl_channel_credentials(Path(ca_file).read_bytes())
    both = grpc.composite_channel_credentials(tls, grpc.access_token_call_credentials(token))
    return grpc.secure_channel(endpoint, both, options)
