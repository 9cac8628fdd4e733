package x509

import (
	"crypto/mldsa"
	"crypto/x509"
	"encoding/pem"
)

// newMLDSAIdentity makes a key with the parameter set of a CA's key, and a request for it.
func newMLDSAIdentity(caKey any, setters []Option) (*CertificateSigningRequest, *PEMEncodedCertificateAndKey, error) {
	key, err := mldsa.GenerateKey(caKey.(*mldsa.PublicKey).Parameters())
	if err != nil {
		return nil, nil, err
	}

	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, err
	}

	request, err := NewCertificateSigningRequest(key, setters...)

	return request, &PEMEncodedCertificateAndKey{Key: pem.EncodeToMemory(&pem.Block{Type: PEMTypePrivate, Bytes: der})}, err
}
