package tidemark

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"time"
)

// ClientOptions configures [Connect]. Each field from TLS to TokenProvider turns TLS on.
type ClientOptions struct {
	// TLS is the base of the TLS settings. An empty configuration trusts the system's authorities.
	TLS *tls.Config
	// CAFile is the PEM file of the authority that has signed the brokers' certificates.
	CAFile string
	// CertFile and KeyFile hold a client certificate. They are read again for each new connection.
	CertFile, KeyFile string
	// User and Password are a login, such as the one that `tidemark app create` prints.
	User, Password string
	// Token is the token of an identity provider.
	Token string
	// TokenProvider returns a current token. It is called again each minute, and after a rejection. While it
	// fails, the client uses the last token that no broker has rejected, or retries as during an outage. A call
	// that has not returned after 30 seconds has failed.
	TokenProvider func(context.Context) (string, error)
	// Plaintext sends the login without TLS, for example to a local proxy that encrypts the connection.
	Plaintext bool

	// Namespace and a dot are put before the names of topics, queues and groups.
	Namespace string
	// ClientID names the client in quotas.
	ClientID string
	// TransactionPrefix begins the transactional IDs of [Client.Transaction], to which ACLs apply. The
	// default is "tidemark-USER/", so set it if you log in with a token or a certificate.
	TransactionPrefix string
	// SendTimeout limits how long a write keeps trying. The default is 2 minutes. If you raise it, also
	// raise record.id.window.ms of the topics and queues, within which they recognize a retry.
	SendTimeout time.Duration
	// ShutdownTimeout limits how long a shutdown waits for running handlers, and then for the records of
	// open producers. The default is 30 seconds.
	ShutdownTimeout time.Duration
	// Logger gets retries, the errors of handlers and the brokers' warnings. The default is [slog.Default].
	Logger *slog.Logger
	// Middleware wraps every write and every call of a handler. The first entry is the outermost.
	Middleware []Middleware

	// dial replaces the network in tests.
	dial func(context.Context, string) (net.Conn, error)
}

// Client connects to the brokers of one cluster. Share one in a program, and close it at the end.
type Client struct {
	options  ClientOptions
	log      *slog.Logger
	login    *login
	brokers  *brokers
	writers  transactionWriters
	adders   adders
	gate     suspectGate
	members  memberNames
	monitors monitors

	workers, producers, calls *scope
}

// Connect returns a client. The addresses have the form host:port, and are separated by commas. They name
// brokers or a proxy. The empty string means the variable TIDEMARK_BROKERS, or else 127.0.0.1:9290.
//
// The first call that needs a broker connects, so Connect fails only for invalid arguments.
func Connect(addresses string, options *ClientOptions) (*Client, error) {
	o := orZero(options)
	if o.SendTimeout < 0 || o.ShutdownTimeout < 0 {
		return nil, invalid("SendTimeout or ShutdownTimeout is negative; use 0 for the default")
	}
	if err := cmp.Or(requireUnit("SendTimeout", o.SendTimeout), requireUnit("ShutdownTimeout", o.ShutdownTimeout)); err != nil {
		return nil, err
	}
	o.SendTimeout = cmp.Or(o.SendTimeout, 2*time.Minute)
	o.ShutdownTimeout = cmp.Or(o.ShutdownTimeout, 30*time.Second)
	o.Middleware = slices.Clone(o.Middleware)
	calls := newScope()
	login, err := newLogin(o, calls)
	if err != nil {
		return nil, err
	}
	brokers, err := newBrokers(cmp.Or(addresses, os.Getenv("TIDEMARK_BROKERS"), "127.0.0.1:9290"), o)
	if err != nil {
		return nil, err
	}
	return &Client{
		options: o, log: cmp.Or(o.Logger, slog.Default()), login: login, brokers: brokers,
		writers: newTransactionWriters(o), workers: newScope(), producers: newScope(), calls: calls,
	}, nil
}

// Close stops the consumers and workers as if their contexts had ended, waits for the records of open
// producers, and then ends all other calls with [ErrClosed]. Records that are not stored are only logged, so
// prefer [Producer.Close]. Close waits for handlers, so a handler must not call it. It always returns nil.
func (c *Client) Close() error {
	c.workers.close()
	c.producers.close()
	c.calls.close()
	c.brokers.close()
	return nil
}

// fullName returns the name under which the brokers know a topic, queue or group.
func (o *ClientOptions) fullName(name string) string {
	if o.Namespace == "" {
		return name
	}
	return o.Namespace + "." + name
}

func (o *ClientOptions) shortName(name string) string {
	return strings.TrimPrefix(name, o.fullName(""))
}
