package reload

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
)

// parseKeyPair is tls.X509KeyPair with errors that name the cause and the remedy.
func parseKeyPair(certPEM, keyPEM []byte) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	if err == nil {
		return pair, nil
	}
	certs, keys := blocks(certPEM, "CERTIFICATE"), blocks(keyPEM, "PRIVATE KEY")
	switch {
	case len(certs) == 0 && len(blocks(keyPEM, "CERTIFICATE")) > 0:
		return pair, errors.New("the files are swapped: the certificate is in the file for the key")
	case len(certs) == 0:
		return pair, errors.New("the certificate's file has no CERTIFICATE in PEM form: convert a DER or PKCS #12 file with openssl")
	case len(keys) == 0:
		return pair, errors.New("the key's file has no PRIVATE KEY in PEM form: convert a DER or PKCS #12 file with openssl")
	case encrypted(keys[0]):
		return pair, errors.New("the key is encrypted, and a node cannot ask for a passphrase: " +
			"`openssl pkey -in FILE -out NEW_FILE` writes it without one")
	}
	if place := placeOfOwn(certs, keyPEM); place > 1 {
		return pair, fmt.Errorf("the certificate chain is reversed or out of order: the key belongs to certificate %d of %d. "+
			"Put that one first, and then the authorities that signed it", place, len(certs))
	}
	return pair, err
}

// blocks returns the PEM blocks whose type ends in kind.
func blocks(text []byte, kind string) (found []*pem.Block) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, kind) {
			found = append(found, block)
		}
	}
	return found
}

// encrypted recognises PKCS #8 and the older form of OpenSSL.
func encrypted(key *pem.Block) bool {
	return key.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(key.Headers["Proc-Type"], "ENCRYPTED")
}

// longestChain bounds the work for a wrong file, such as a system's bundle of authorities.
const longestChain = 16

// placeOfOwn returns the place of the key's certificate, counted from 1, or 0.
func placeOfOwn(certs []*pem.Block, keyPEM []byte) int {
	for i, cert := range certs[:min(len(certs), longestChain)] {
		if _, err := tls.X509KeyPair(pem.EncodeToMemory(cert), keyPEM); err == nil {
			return i + 1
		}
	}
	return 0
}
