package main

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/base64"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
)

//go:embed proto/tidemark/v1/service-config.json
var serviceConfig string

// connect returns a channel, which the whole program can share.
func connect() (*grpc.ClientConn, error) {
	reconnect := backoff.DefaultConfig
	reconnect.BaseDelay, reconnect.MaxDelay = 100*time.Millisecond, time.Second // The default is two minutes.
	options := []grpc.DialOption{
		grpc.WithDefaultServiceConfig(serviceConfig),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: 5 * time.Second}),
		// Pings replace a dead connection, which new calls would reuse.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
	}
	transport := insecure.NewCredentials()
	if user := os.Getenv("BROKER_USER"); user != "" {
		transport = credentials.NewTLS(nil)
		options = append(options, grpc.WithPerRPCCredentials(login(user+":"+os.Getenv("BROKER_PASSWORD"))))
	}
	if file := os.Getenv("BROKER_CA_FILE"); file != "" {
		var err error
		if transport, err = credentials.NewClientTLSFromFile(file, ""); err != nil {
			return nil, err
		}
	}
	target := cmp.Or(os.Getenv("BROKER_ADDRESS"), "127.0.0.1:9290")
	if strings.Contains(target, ",") {
		var state resolver.State
		for _, address := range strings.Split(target, ",") {
			state.Addresses = append(state.Addresses, resolver.Address{Addr: address, ServerName: address})
		}
		list := manual.NewBuilderWithScheme("list")
		list.InitialState(state)
		target, options = "list:///brokers", append(options, grpc.WithResolvers(list))
	}
	return grpc.NewClient(target, append(options, grpc.WithTransportCredentials(transport))...)
}

// login adds "user:password" to every call.
type login string

func (l login) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": "Basic " + base64.StdEncoding.EncodeToString([]byte(l))}, nil
}

func (login) RequireTransportSecurity() bool { return true }
