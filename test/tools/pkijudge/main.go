// Command pkijudge says what Go makes of certificates and keys. It reads a JSON list of {crt, key} in PEM from standard
// input, and writes one verdict for each. It uses only the standard library, and calls it as Talos does. With the
// argument "listen", it is a TLS server instead.
package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log"
	"math/big"
	"os"
	"time"
)

type pair struct {
	Crt string `json:"crt"`
	Key string `json:"key"`
}

// A verdict has Go's error for each use, or an empty text if the use works.
type verdict struct {
	CA             string `json:"ca"`
	ServiceAccount string `json:"serviceAccount"`
	Client         string `json:"client"`
	// The number of certificates that a TLS client presents.
	Chain int `json:"chain"`
}

func main() {
	if len(os.Args) == 2 && os.Args[1] == "listen" {
		log.Fatal(listen())
	}
	var pairs []pair
	if err := json.NewDecoder(os.Stdin).Decode(&pairs); err != nil {
		log.Fatal(err)
	}
	verdicts := make([]verdict, len(pairs))
	for i, each := range pairs {
		client, err := tls.X509KeyPair([]byte(each.Crt), []byte(each.Key))
		verdicts[i] = verdict{text(issue(each)), text(signToken(each)), text(err), len(client.Certificate)}
	}
	if err := json.NewEncoder(os.Stdout).Encode(verdicts); err != nil {
		log.Fatal(err)
	}
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// privateKey reads the first block, whose label decides the form.
func privateKey(text string) (any, error) {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return nil, errors.New("no PEM block in the key")
	}
	switch block.Type {
	case "RSA PRIVATE KEY":
		return x509.ParsePKCS1PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		return x509.ParseECPrivateKey(block.Bytes)
	case "PRIVATE KEY":
		return x509.ParsePKCS8PrivateKey(block.Bytes)
	case "ED25519 PRIVATE KEY":
		key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if _, ok := key.(ed25519.PrivateKey); err == nil && !ok {
			return nil, errors.New("not an Ed25519 key")
		}
		return key, err
	}
	return nil, fmt.Errorf("unsupported key label %q", block.Type)
}

// leafSignature is the algorithm that Talos signs with. It follows the signature on the CA, not the CA's key.
func leafSignature(ca *x509.Certificate) (x509.SignatureAlgorithm, error) {
	switch ca.SignatureAlgorithm {
	case x509.SHA256WithRSA, x509.SHA384WithRSA, x509.SHA512WithRSA:
		return x509.SHA512WithRSA, nil
	case x509.ECDSAWithSHA256, x509.ECDSAWithSHA384, x509.ECDSAWithSHA512:
		return x509.ECDSAWithSHA256, nil
	case x509.PureEd25519:
		return x509.PureEd25519, nil
	}
	return 0, fmt.Errorf("unsupported signature algorithm %s", ca.SignatureAlgorithm)
}

// issue signs a leaf with the first certificate, and verifies it for a server and a client.
func issue(each pair) error {
	block, _ := pem.Decode([]byte(each.Crt))
	if block == nil {
		return errors.New("no PEM block in the certificate")
	}
	ca, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return err
	}
	key, err := privateKey(each.Key)
	if err != nil {
		return err
	}
	signature, err := leafSignature(ca)
	if err != nil {
		return err
	}
	public, _, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	usages := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		SerialNumber:       big.NewInt(1),
		Subject:            pkix.Name{CommonName: "leaf"},
		DNSNames:           []string{"leaf.example"},
		NotBefore:          time.Now().Add(-time.Minute),
		NotAfter:           time.Now().Add(time.Hour),
		ExtKeyUsage:        usages,
		SignatureAlgorithm: signature,
	}, ca, public, key)
	if err != nil {
		return err
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(each.Crt))
	for _, usage := range usages {
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{usage}}); err != nil {
			return err
		}
	}
	return nil
}

// signToken signs with a key of a type that kube-apiserver takes.
func signToken(each pair) error {
	key, err := privateKey(each.Key)
	if err != nil {
		return err
	}
	_, isRSA := key.(*rsa.PrivateKey)
	if ec, isEC := key.(*ecdsa.PrivateKey); !isRSA && (!isEC || ec.Curve == elliptic.P224()) {
		return errors.New("tokens need RSA, P-256, P-384 or P-521")
	}
	digest := sha256.Sum256(nil)
	_, err = key.(crypto.Signer).Sign(rand.Reader, digest[:], crypto.SHA256)
	return err
}
