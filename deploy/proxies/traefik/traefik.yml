# Traefik as one address for three brokers, with TLS on both sides. docs/reference/proxies.md explains the
# settings. Mount this folder at /etc/traefik. /run/tls has ca.pem, proxy.crt and proxy.key.
global:
  checkNewVersion: false
  sendAnonymousUsage: false

entryPoints:
  tidemark:
    address: 0.0.0.0:9443
    http2:
      # With the default of 250, further calls on a connection wait without an error.
      maxConcurrentStreams: 1000
    transport:
      respondingTimeouts:
        # The default ends every stream of requests after 60 s, even a busy one.
        readTimeout: 0

providers:
  file:
    filename: /etc/traefik/routes.yml
