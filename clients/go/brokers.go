package tidemark

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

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
	// New connections try a host last for this long after it has stopped responding.
	deadHostMemory = 30 * time.Second
	// After a caller has given up, a connection has this long from the start of that call to show a sign of life.
	// A connection that is still being opened gets more time, because its replacement would be no faster.
	doubtPatience, openingPatience = 500 * time.Millisecond, 5 * time.Second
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
	closing     sync.WaitGroup

	mu        sync.Mutex
	shared    []*connection
	deadUntil map[string]time.Time // The keys are addresses.
}

func newBrokers(addresses string, o ClientOptions) (_ *brokers, err error) {
	b := &brokers{deadUntil: map[string]time.Time{}, dialOptions: []grpc.DialOption{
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

// nextAddresses returns the addresses in the order in which a new connection tries them. It needs mu.
func (b *brokers) nextAddresses() []resolver.Address {
	first := b.turn.Add(1) % uint32(len(b.addresses))
	var live, dead []resolver.Address
	for _, address := range slices.Concat(b.addresses[first:], b.addresses[:first]) {
		if time.Now().Before(b.deadUntil[address.Addr]) {
			dead = append(dead, address)
		} else {
			live = append(live, address)
		}
	}
	return append(live, dead...)
}

// open returns a connection for one stream. It does not wait for the network.
func (b *brokers) open() (*connection, error) {
	b.mu.Lock()
	addresses := b.nextAddresses()
	b.mu.Unlock()
	return b.connect(addresses)
}

func (b *brokers) connect(addresses []resolver.Address) (_ *connection, err error) {
	conn := &connection{brokers: b}
	conn.sockets, conn.closeSockets = context.WithCancel(context.Background())
	options := append(slices.Clone(b.dialOptions), grpc.WithTransportCredentials(watchedCredentials{b.credentials, conn}))
	scheme := "dns"
	if len(b.addresses) == 1 {
		// The name may stand for all brokers.
		const shuffle = `{"loadBalancingConfig": [{"pick_first": {"shuffleAddressList": true}}]}`
		options = append(options, grpc.WithDefaultServiceConfig(shuffle))
	} else {
		scheme = "list"
		list := manual.NewBuilderWithScheme(scheme)
		list.InitialState(resolver.State{Addresses: addresses})
		options = append(options, grpc.WithResolvers(list))
	}
	if conn.ClientConn, err = grpc.NewClient(scheme+":///"+addresses[0].Addr, options...); err != nil {
		return nil, invalid("the client cannot connect: %w", err)
	}
	return conn, nil
}

// acquire returns a shared connection, which the caller must release.
func (b *brokers) acquire() (*connection, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := slices.IndexFunc(b.shared, (*connection).isDead); i >= 0; i = slices.IndexFunc(b.shared, (*connection).isDead) {
		b.avoidHostOf(b.shared[i])
	}
	for _, conn := range b.shared {
		if conn.calls < maxCallsPerConnection {
			conn.calls++
			return conn, nil
		}
	}
	conn, err := b.connect(b.nextAddresses())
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
	defer b.mu.Unlock()
	if errors.Is(outcome, errSilence) {
		b.avoidHostOf(conn)
	} else if isOutage(outcome) || conn.rejection() != nil {
		b.retire(func(each *connection) bool { return each == conn })
	}
	if conn.calls--; conn.calls == 0 && !slices.Contains(b.shared, conn) {
		b.closing.Go(conn.close)
	}
}

// doubt takes a call whose caller has given up before anything has arrived. Otherwise, callers with less
// patience than the library would never leave a dead host.
func (b *brokers) doubt(conn *connection, since silence) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if conn.doubted == nil || conn.doubted.receivedBytes < since.receivedBytes {
		conn.doubted = &since
	}
	conn.probe()
}

// noteSilence lets the calls and the other streams benefit from a stream that has found its host dead.
func (b *brokers) noteSilence(conn *connection) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.avoidHostOf(conn)
}

// avoidHostOf retires a connection that has stopped responding, and all others to its host. It needs mu.
func (b *brokers) avoidHostOf(conn *connection) {
	host := orZero(conn.host.Load())
	if host != "" {
		b.deadUntil[host] = time.Now().Add(deadHostMemory)
	}
	b.retire(func(each *connection) bool { return each == conn || host != "" && orZero(each.host.Load()) == host })
}

// retire gives some shared connections no further calls. The last running call closes each. It needs mu.
func (b *brokers) retire(matches func(*connection) bool) {
	b.shared = slices.DeleteFunc(b.shared, func(conn *connection) bool {
		isRetired := matches(conn)
		if isRetired && conn.calls == 0 {
			b.closing.Go(conn.close)
		}
		return isRetired
	})
}

// close runs after all calls have ended.
func (b *brokers) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.retire(func(*connection) bool { return true })
	b.closing.Wait()
}
