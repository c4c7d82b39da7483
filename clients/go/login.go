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
	"sync"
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
	calls    *scope

	mu    sync.Mutex
	fetch *tokenFetch // It is nil unless the provider runs.
}

// A tokenFetch is one call of the provider. It belongs to no caller, because a slow provider would never finish
// for callers with short deadlines.
type tokenFetch struct {
	done chan struct{}
	text string
	err  error
}

type cachedToken struct {
	text      string
	refreshAt time.Time
}

func newLogin(o ClientOptions, calls *scope) (*login, error) {
	l := &login{provider: o.TokenProvider, calls: calls}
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
	if !isPrintable(strings.Join(l.headers, "")) {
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

// currentToken waits for the provider only if there is no token, or if this call has begun the refresh.
func (l *login) currentToken(ctx context.Context) (string, error) {
	l.mu.Lock()
	cached, fetch := l.token.Load(), l.fetch
	if cached != nil && (fetch != nil || time.Now().Before(cached.refreshAt)) {
		l.mu.Unlock()
		return cached.text, nil
	}
	if fetch == nil {
		fetch = &tokenFetch{done: make(chan struct{})}
		l.fetch = fetch
		go l.refresh(context.WithoutCancel(ctx), fetch)
	}
	l.mu.Unlock()
	if err := awaitClosed(ctx, fetch.done); err != nil {
		return "", err
	}
	return fetch.text, fetch.err
}

func (l *login) refresh(ctx context.Context, fetch *tokenFetch) {
	ctx, leave := l.calls.enter(ctx)
	defer leave()
	ctx, cancel := context.WithTimeout(ctx, tokenProviderTimeout)
	defer cancel()
	fetch.text, fetch.err = l.callProvider(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	if cached := l.token.Load(); fetch.err != nil && cached != nil {
		// No broker has rejected this token, so it bridges an outage of the identity provider.
		fetch.text, fetch.err = cached.text, nil
	}
	if fetch.err == nil {
		l.token.Store(&cachedToken{fetch.text, time.Now().Add(tokenRefreshInterval)})
	}
	l.fetch = nil
	close(fetch.done)
}

// callProvider returns when ctx ends, even if the provider ignores it. Otherwise, one call that hangs would block
// all later logins, and Close.
func (l *login) callProvider(ctx context.Context) (string, error) {
	call := tokenFetch{done: make(chan struct{})}
	go func() {
		defer close(call.done)
		call.err = guarded(func() (err error) {
			call.text, err = l.provider(ctx)
			return err
		})
	}()
	if err := awaitClosed(ctx, call.done); err != nil {
		return "", err
	}
	text := strings.TrimSpace(call.text)
	if call.err == nil && (text == "" || !isPrintable(text)) {
		return "", errors.New("the token is empty, or not printable ASCII")
	}
	return text, call.err
}

// canRenew reports whether err is a rejected login that the provider may replace with a valid one.
func (l *login) canRenew(err error) bool {
	return l.provider != nil && errors.Is(err, ErrAuthentication)
}

func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' })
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
