package auth

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
)

const pemBegins = "-----BEGIN"

// parsePEMKeys reads a file of public keys and certificates. They have no kid.
func parsePEMKeys(b []byte) (keys []Key, err error) {
	for n := range bytes.Count(b, []byte(pemBegins)) {
		var block *pem.Block
		if block, b = pem.Decode(b); block == nil {
			return nil, errors.New("a block is not readable as PEM: its lines may be cut off, indented or joined")
		}
		k, err := keyOfBlock(Key{}, block)
		if err != nil {
			return nil, fmt.Errorf("PEM block %d: %w", n+1, err)
		}
		keys = append(keys, k)
	}
	return keys, nil
}

// decodePEM completes k with the key in the first block of b.
func decodePEM(k Key, b []byte) (Key, error) {
	block, _ := pem.Decode(b)
	if block == nil {
		return k, errors.New("key is not readable as PEM")
	}
	return keyOfBlock(k, block)
}

func keyOfBlock(k Key, block *pem.Block) (Key, error) {
	var pub any
	var err error
	switch {
	case block.Type == "PUBLIC KEY":
		pub, err = x509.ParsePKIXPublicKey(block.Bytes)
	case block.Type == "RSA PUBLIC KEY":
		pub, err = x509.ParsePKCS1PublicKey(block.Bytes)
	case block.Type == "CERTIFICATE":
		pub, err = certifiedKey(block.Bytes)
	case block.Type == "ENCRYPTED PRIVATE KEY":
		return k, errors.New("it is an encrypted private key, and nodes need the public one: `openssl pkey -in FILE -pubout` prints it")
	case strings.HasSuffix(block.Type, "PRIVATE KEY"):
		private, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := private.(ed25519.PrivateKey); ok && (k.Alg == "" || k.Alg == AlgEdDSA) {
			return Key{ID: k.ID, Alg: AlgEdDSA, Key: key}, nil
		}
		return k, errors.New("it is a private key, and nodes need the public one: `openssl pkey -in FILE -pubout` prints it")
	default:
		return k, fmt.Errorf("it is a %.40q: want a PUBLIC KEY or a CERTIFICATE", block.Type)
	}
	if err != nil {
		return k, fmt.Errorf("%s: %w", block.Type, err)
	}
	made, err := publicKey(k.ID, k.Alg, pub)
	if err != nil {
		return k, err
	}
	return made, nil
}

// certifiedKey returns the public key of a certificate. Issuers use certificates only to wrap keys,
// and x509.ParseCertificate refuses some of theirs, for example with negative serial numbers.
func certifiedKey(der []byte) (any, error) {
	var cert struct {
		Signed struct {
			Version                                               int `asn1:"optional,explicit,default:0,tag:0"`
			Serial, Algorithm, Issuer, Validity, Subject, KeyInfo asn1.RawValue
		}
	}
	if _, err := asn1.Unmarshal(der, &cert); err != nil {
		return nil, errors.New("it is not an X.509 certificate")
	}
	return x509.ParsePKIXPublicKey(cert.Signed.KeyInfo.FullBytes)
}
