package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
)

type listener struct {
	pair
	// The CAs of the clients that it accepts, in PEM.
	Accepts string `json:"accepts"`
	// Refuses a client with the status 401, as kube-apiserver does, and not in the handshake, as apid does.
	RefusesInHTTP bool `json:"refusesInHttp"`
	OnlyTLS12     bool `json:"onlyTls12"`
}

// listen reads a listener as JSON from standard input, prints its port on 127.0.0.1, and serves until that input ends.
// It answers every call with a gRPC error whose message lists the organizations of the client's leaf.
func listen() error {
	var given listener
	if err := json.NewDecoder(os.Stdin).Decode(&given); err != nil {
		return err
	}
	served, err := tls.X509KeyPair([]byte(given.Crt), []byte(given.Key))
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(given.Accepts))
	config := &tls.Config{Certificates: []tls.Certificate{served}, ClientCAs: roots, ClientAuth: tls.RequireAndVerifyClientCert}
	if given.RefusesInHTTP {
		config.ClientAuth = tls.RequestClientCert
	}
	if given.OnlyTLS12 {
		config.MaxVersion = tls.VersionTLS12
	}
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Println(socket.Addr().(*net.TCPAddr).Port)
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	server := http.Server{TLSConfig: config, Handler: answer(roots), ErrorLog: log.New(io.Discard, "", 0)}
	return server.ServeTLS(socket, "", "")
}

func answer(roots *x509.CertPool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		chain := r.TLS.PeerCertificates
		if !isTrusted(chain, roots) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", "9")
		w.Header().Set("Grpc-Message", "roles "+strings.Join(chain[0].Subject.Organization, ","))
	}
}

func isTrusted(chain []*x509.Certificate, roots *x509.CertPool) bool {
	if len(chain) == 0 {
		return false
	}
	others := x509.NewCertPool()
	for _, each := range chain[1:] {
		others.AddCert(each)
	}
	usages := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: others, KeyUsages: usages})
	return err == nil
}
