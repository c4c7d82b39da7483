package tidemark

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
)

const (
	tokenRefreshInterval = time.Minute
	tokenProviderTimeout = 30 * time.Second
)

// A login supplies the headers that identify the client.
type login struct {
	headers  []string // Names alternate with values.
	provider func(context.Context) (string, error)
	token    atomic.Pointer[cachedToken]
	fetching chan struct{} // It is full while the provider runs.
}

type cachedToken struct {
	text      string
	refreshAt time.Time
}

func newLogin(o ClientOptions) (*login, error) {
	l := &login{provider: o.TokenProvider, fetching: make(chan struct{}, 1)}
	switch {
	case (o.User == "") != (o.Password == ""):
		return nil, invalid("only one of User and Password is set; set both")
	case o.User != "" && o.Token != "", o.TokenProvider != nil && o.User+o.Token != "":
		return nil, invalid("several logins are set; set only one of User, Token and TokenProvider")
	case o.User != "":
		l.headers = []string{"authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte(o.User+":"+o.Password))}
	case o.Token != "":
		l.headers = []string{"authorization", "Bearer " + strings.TrimSpace(o.Token)}
	}
	if o.ClientID != "" {
		l.headers = append(l.headers, "tidemark-client-id", o.ClientID)
	}
	if strings.ContainsFunc(strings.Join(l.headers, ""), func(r rune) bool { return r < ' ' || r > '~' }) {
		return nil, invalid("ClientID or Token has a character that no header can carry; use printable ASCII")
	}
	return l, nil
}

// attach returns the context for a call. It replaces the headers of ctx, which a gRPC service may have
// forwarded from its own caller, together with that caller's login. Only the trace context is kept.
func (l *login) attach(ctx context.Context) (context.Context, error) {
	headers := metadata.Pairs(l.headers...)
	if given, ok := metadata.FromOutgoingContext(ctx); ok {
		headers.Set("traceparent", given.Get("traceparent")...)
	}
	if l.provider != nil {
		token, err := l.currentToken(ctx)
		if err != nil {
			return nil, unavailable("TokenProvider has failed: %w", err)
		}
		headers.Set("authorization", "Bearer "+token)
	}
	return metadata.NewOutgoingContext(ctx, headers), nil
}

func (l *login) currentToken(ctx context.Context) (string, error) {
	if cached := l.token.Load(); cached != nil && (len(l.fetching) > 0 || time.Now().Before(cached.refreshAt)) {
		return cached.text, nil
	}
	select {
	case l.fetching <- struct{}{}:
		defer func() { <-l.fetching }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	cached := l.token.Load()
	if cached != nil && time.Now().Before(cached.refreshAt) {
		return cached.text, nil
	}
	ctx, cancel := context.WithTimeout(ctx, tokenProviderTimeout)
	defer cancel()
	text, err := l.provider(ctx)
	if err != nil {
		if cached == nil {
			return "", err
		}
		text = cached.text // No broker has rejected it, so it bridges an outage of the identity provider.
	}
	text = strings.TrimSpace(text)
	l.token.Store(&cachedToken{text, time.Now().Add(tokenRefreshInterval)})
	return text, nil
}

func transportCredentials(o ClientOptions) (credentials.TransportCredentials, error) {
	hasTLS := o.TLS != nil || o.CAFile != "" || o.CertFile != "" || o.KeyFile != ""
	hasLogin := o.User != "" || o.Token != "" || o.TokenProvider != nil
	if o.Plaintext && hasTLS {
		return nil, invalid("Plaintext is set together with options for TLS; remove one of them")
	}
	if o.Plaintext || !hasTLS && !hasLogin {
		return insecure.NewCredentials(), nil
	}
	config := cmp.Or(o.TLS.Clone(), &tls.Config{})
	if o.CAFile != "" {
		config.RootCAs = x509.NewCertPool()
		pem, err := os.ReadFile(o.CAFile)
		if err == nil && !config.RootCAs.AppendCertsFromPEM(pem) {
			err = errors.New("it has no certificate in PEM format")
		}
		if err != nil {
			return nil, invalid("CAFile cannot be used: %w", err)
		}
	}
	if o.CertFile != "" || o.KeyFile != "" {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			certificate, err := tls.LoadX509KeyPair(o.CertFile, cmp.Or(o.KeyFile, o.CertFile))
			return &certificate, err
		}
		if _, err := config.GetClientCertificate(nil); err != nil {
			return nil, invalid("CertFile and KeyFile cannot be used: %w", err)
		}
	}
	return credentials.NewTLS(config), nil
}
