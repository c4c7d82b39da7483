package tidemark

import (
	"context"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
)

const (
	// The brokers' settings limit the size of records and jobs, so the client accepts every message.
	maxMessageBytes = math.MaxInt32
	// HAProxy lets the calls beyond 100 on a connection wait without an error. Some room is left for probes.
	maxCallsPerConnection = 90
)

// brokers opens connections, and shares some of them among short calls.
//
// A connection is never used again after an outage. A new one cannot lead to a dead or frozen host: gRPC tries
// another address every 250 ms, and takes the first one that completes the HTTP/2 handshake.
type brokers struct {
	addresses   []resolver.Address
	credentials credentials.TransportCredentials
	dialOptions []grpc.DialOption
	turn        atomic.Uint32
	verified    atomic.Bool // A handshake has succeeded, so the client's TLS settings are right.

	mu     sync.Mutex
	shared []*connection
}

func newBrokers(addresses string, o ClientOptions) (_ *brokers, err error) {
	b := &brokers{dialOptions: []grpc.DialOption{
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessageBytes)),
		grpc.WithDisableServiceConfig(),
		grpc.WithUserAgent("tidemark-go"),
	}}
	if o.dial != nil {
		b.dialOptions = append(b.dialOptions, grpc.WithContextDialer(o.dial))
	}
	for address := range strings.SplitSeq(addresses, ",") {
		address = strings.TrimSpace(address)
		host, port, _ := net.SplitHostPort(address)
		if _, err := strconv.ParseUint(port, 10, 16); err != nil || host == "" {
			return nil, invalid("the address %q is invalid; use host:port, such as localhost:9290", address)
		}
		b.addresses = append(b.addresses, resolver.Address{Addr: address, ServerName: address})
	}
	b.turn.Store(rand.Uint32()) // This spreads the clients of an application over the brokers.
	b.credentials, err = transportCredentials(o)
	return b, err
}

// open returns a new connection, which prefers the next address. It does not wait for the network.
func (b *brokers) open() (_ *connection, err error) {
	conn := &connection{brokers: b}
	conn.sockets, conn.closeSockets = context.WithCancel(context.Background())
	first := b.turn.Add(1) % uint32(len(b.addresses))
	options := append(slices.Clone(b.dialOptions), grpc.WithTransportCredentials(watchedCredentials{b.credentials, conn}))
	scheme := "dns"
	if len(b.addresses) == 1 {
		// The name may stand for all brokers.
		const shuffle = `{"loadBalancingConfig": [{"pick_first": {"shuffleAddressList": true}}]}`
		options = append(options, grpc.WithDefaultServiceConfig(shuffle))
	} else {
		scheme = "list"
		list := manual.NewBuilderWithScheme(scheme)
		list.InitialState(resolver.State{Addresses: slices.Concat(b.addresses[first:], b.addresses[:first])})
		options = append(options, grpc.WithResolvers(list))
	}
	if conn.ClientConn, err = grpc.NewClient(scheme+":///"+b.addresses[first].Addr, options...); err != nil {
		return nil, invalid("the client cannot connect: %w", err)
	}
	return conn, nil
}

// acquire returns a shared connection, which the caller must release.
func (b *brokers) acquire() (*connection, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, conn := range b.shared {
		if conn.calls < maxCallsPerConnection {
			conn.calls++
			return conn, nil
		}
	}
	conn, err := b.open()
	if err == nil {
		conn.calls++
		b.shared = append(b.shared, conn)
	}
	return conn, err
}

// release takes the outcome of a call. After an outage, the connection only finishes its other calls. A
// broker that pushes back keeps its connection, because new ones would add to its load.
func (b *brokers) release(conn *connection, outcome error) {
	b.mu.Lock()
	conn.calls--
	if isOutage(outcome) || conn.rejection() != nil {
		b.shared = slices.DeleteFunc(b.shared, func(each *connection) bool { return each == conn })
	}
	isUnused := conn.calls == 0 && !slices.Contains(b.shared, conn)
	b.mu.Unlock()
	if isUnused {
		conn.close()
	}
}

func (b *brokers) close() {
	b.mu.Lock()
	shared := b.shared
	b.shared = nil
	b.mu.Unlock()
	for _, conn := range shared {
		conn.close()
	}
}
