// The TLS settings of a client.
package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
)

// With -identities, each call issues a certificate with a new subject. All certificates share one key.
func tlsConfig() *tls.Config {
	ca, err := tls.LoadX509KeyPair(*authority, *authority)
	must(err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(ca.Leaf)
	if *identities {
		template := &x509.Certificate{Subject: pkix.Name{CommonName: rand.Text()}, NotBefore: ca.Leaf.NotBefore, NotAfter: ca.Leaf.NotAfter}
		signed, err := x509.CreateCertificate(rand.Reader, template, ca.Leaf, ca.Leaf.PublicKey, ca.PrivateKey)
		must(err)
		config.Certificates = []tls.Certificate{{Certificate: [][]byte{signed}, PrivateKey: ca.PrivateKey}}
	}
	return config
}
