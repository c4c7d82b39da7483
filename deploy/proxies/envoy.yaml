# Envoy as one address for three brokers, with TLS on both sides. docs/reference/proxies.md explains the
# settings. /run/tls has ca.pem, proxy.crt and proxy.key.
layered_runtime:
  layers:
    - name: static
      static_layer:
        # Otherwise, a client that is behind loses the last messages and the status of a stream that the broker ends.
        envoy.reloadable_features.allow_multiplexed_upstream_half_close: true

static_resources:
  listeners:
    - address: { socket_address: { address: 0.0.0.0, port_value: 9443 } }
      filter_chains:
        - transport_socket:
            name: tls
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext
              common_tls_context:
                alpn_protocols: [h2, http/1.1]
                tls_certificates:
                  - certificate_chain: { filename: /run/tls/proxy.crt }
                    private_key: { filename: /run/tls/proxy.key }
          filters:
            - name: http
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: tidemark
                # Sets the x-forwarded headers.
                use_remote_address: true
                # Heartbeats can be a minute apart, and they wait while a reader is busy.
                stream_idle_timeout: 0s
                request_headers_timeout: 10s
                http2_protocol_options:
                  max_concurrent_streams: 1000
                  initial_stream_window_size: 1048576
                  # Envoy answers the pings of the brokers, so it has to notice a lost client itself.
                  connection_keepalive: { interval: 20s, timeout: 10s }
                # An EventSource gives up for good after any status but 200. So an error of Envoy itself becomes a
                # stream without events, which every origin may read.
                local_reply_config:
                  mappers:
                    - filter:
                        and_filter:
                          filters:
                            - header_filter: { header: { name: ':method', string_match: { exact: GET } } }
                            - header_filter:
                                { header: { name: accept, string_match: { exact: text/event-stream } } }
                            - status_code_filter:
                                comparison:
                                  { op: GE, value: { default_value: 500, runtime_key: no_response } }
                      status_code: 200
                      headers_to_add:
                        - header: { key: access-control-allow-origin, value: '%REQ(origin)%' }
                        - header: { key: access-control-allow-credentials, value: 'true' }
                        - header: { key: cache-control, value: no-store }
                      body_format_override:
                        content_type: text/event-stream
                        text_format_source: { inline_string: "retry: 1000\n" }
                route_config:
                  virtual_hosts:
                    - name: tidemark
                      domains: ['*']
                      routes:
                        - match: { prefix: / }
                          route:
                            cluster: brokers
                            # The default ends a call 15 s after its last request.
                            timeout: 0s
                            # Such a call has not begun, so another broker can take it.
                            retry_policy: { retry_on: 'connect-failure,refused-stream', num_retries: 2 }
                http_filters:
                  - name: router
                    typed_config:
                      '@type': type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
  clusters:
    - name: brokers
      type: STRICT_DNS
      connect_timeout: 2s
      load_assignment:
        cluster_name: brokers
        endpoints:
          - lb_endpoints:
              - endpoint: { address: { socket_address: { address: node1, port_value: 9290 } } }
              - endpoint: { address: { socket_address: { address: node2, port_value: 9290 } } }
              - endpoint: { address: { socket_address: { address: node3, port_value: 9290 } } }
      # Each open stream counts as a request, and the default allows 1,024.
      circuit_breakers:
        thresholds: [{ max_requests: 100000, max_pending_requests: 10000, max_retries: 1000 }]
      health_checks:
        - grpc_health_check: {}
          interval: 1s
          no_traffic_interval: 1s
          timeout: 2s
          unhealthy_threshold: 2
          healthy_threshold: 1
      # The streams of a broker that has failed are ended, so that their clients resume on another one.
      close_connections_on_host_health_failure: true
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          '@type': type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          explicit_http_config:
            http2_protocol_options: { max_concurrent_streams: 1000, initial_stream_window_size: 1048576 }
      transport_socket:
        name: tls
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
          common_tls_context:
            alpn_protocols: [h2]
            tls_params: { tls_maximum_protocol_version: TLSv1_3 }
            validation_context:
              trusted_ca: { filename: /run/tls/ca.pem }
              match_typed_subject_alt_names:
                - { san_type: DNS, matcher: { exact: node1 } }
                - { san_type: DNS, matcher: { exact: node2 } }
                - { san_type: DNS, matcher: { exact: node3 } }
