# The route to the brokers, which traefik.yml loads. Traefik sets the x-forwarded headers by default.
tls:
  stores:
    default:
      defaultCertificate: { certFile: /run/tls/proxy.crt, keyFile: /run/tls/proxy.key }

http:
  routers:
    tidemark:
      entryPoints: [tidemark]
      rule: PathPrefix(`/`)
      tls: {}
      service: brokers
  services:
    brokers:
      loadBalancer:
        serversTransport: brokers
        servers:
          - url: https://node1:9290
          - url: https://node2:9290
          - url: https://node3:9290
        healthCheck: { scheme: http, port: 9292, path: /readyz, interval: 1s, timeout: 3s }
  serversTransports:
    brokers:
      rootCAs: [/run/tls/ca.pem]
      # Pings end the streams of a broker that has failed, so that their clients resume on another one.
      forwardingTimeouts: { dialTimeout: 2s, readIdleTimeout: 5s, pingTimeout: 5s }
