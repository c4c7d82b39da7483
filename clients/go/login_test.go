package tidemark

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
)

func (c *fakeCall) expectLogin(header string) *fakeCall {
	c.world.Helper()
	equal(c.world, metadata.ValueFromIncomingContext(c.Context(), "authorization"), []string{header})
	return c
}

// selfSigned returns a file with a certificate for all fake brokers, and its key.
func selfSigned(t *testing.T) string {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{"a", "b", "c"}, NotBefore: time.Unix(0, 0), NotAfter: time.Now().Add(time.Hour)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	is(t, err, nil)
	key, _ := x509.MarshalPKCS8PrivateKey(private)
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	file := filepath.Join(t.TempDir(), "both.pem")
	is(t, os.WriteFile(file, append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), 0o600), nil)
	return file
}

func TestTLSWithACertificateAndAPassword(t *testing.T) {
	file, otherFile := selfSigned(t), selfSigned(t)
	pair, _ := tls.LoadX509KeyPair(file, file)
	server := &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert}
	simulate(t, func(w *world) {
		w.ctx = metadata.AppendToOutgoingContext(w.ctx, "authorization", "the login of another service")
		w.connect(ClientOptions{CAFile: file, CertFile: file, KeyFile: file, User: "ann", Password: "pw", Namespace: "shop"})
		sent := w.send()
		call := w.accept("ProduceRecords").expectLogin("Basic YW5uOnB3")
		call.expect(`topic: "shop.t"`)
		call.succeed(`receipts {}`)
		is(w, next(w, sent), nil)

		began := time.Now()
		w.connect(ClientOptions{CAFile: otherFile})
		is(w, next(w, w.send()), ErrAuthentication)
		within(w, began, time.Second)
	}, grpc.Creds(credentials.NewTLS(server)))
}

func TestAPasswordNeedsTLS(t *testing.T) {
	simulate(t, func(w *world) {
		w.connect(ClientOptions{User: "ann", Password: "pw"})
		is(w, next(w, w.send()), ErrAuthentication)
		equal(w, len(w.calls), 0)
	})
}

func TestARejectedTokenIsRenewedOnce(t *testing.T) {
	simulate(t, func(w *world) {
		token := ""
		w.connect(ClientOptions{Plaintext: true, TokenProvider: func(context.Context) (string, error) {
			token += "x"
			return token, nil
		}})
		sent := w.send()
		w.accept("ProduceRecords").expectLogin("Bearer x").fail(codes.Unauthenticated, "SASL_AUTHENTICATION_FAILED")
		w.accept("ProduceRecords").expectLogin("Bearer xx").fail(codes.Unauthenticated, "SASL_AUTHENTICATION_FAILED")
		is(w, next(w, sent), ErrAuthentication)
		time.Sleep(tokenRefreshInterval)
		w.send()
		w.accept("ProduceRecords").expectLogin("Bearer xxx")
	})
}

func TestATokenProviderThatHangsIsCalledAgain(t *testing.T) {
	simulate(t, func(w *world) {
		var calls atomic.Int32
		release := make(chan struct{})
		defer close(release)
		w.connect(ClientOptions{Plaintext: true, TokenProvider: func(context.Context) (string, error) {
			if calls.Add(1) == 1 {
				<-release
			}
			return "x", nil
		}})
		w.send()
		w.accept("ProduceRecords").expectLogin("Bearer x")
	})
}

func TestConnectRejectsMistakes(t *testing.T) {
	for _, addresses := range []string{"localhost", "http://localhost:9290", "a:1,"} {
		is(t, errorOf(Connect(addresses, nil)), ErrInvalidRequest)
	}
	for _, options := range []ClientOptions{{User: "ann"}, {CAFile: "missing"}, {CertFile: "missing"}, {ClientID: "ü"}, {SendTimeout: -1}} {
		is(t, errorOf(Connect("a:1", &options)), ErrInvalidRequest)
	}
}
