package revocation

import (
	"bytes"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"time"
)

const pemType = "X509 CRL"

var pemBegin = []byte("-----BEGIN " + pemType)

// certificateList is that of RFC 5280, section 5.1. x509.ParseRevocationList refuses version 1, which
// "openssl ca -gencrl" writes unless it is told to number its lists.
type certificateList struct {
	Signed struct {
		Version    int `asn1:"optional"`
		Algorithm  pkix.AlgorithmIdentifier
		Issuer     pkix.RDNSequence
		ThisUpdate time.Time
		NextUpdate time.Time `asn1:"optional"`
		Entries    []struct {
			Serial     *big.Int
			Revoked    time.Time
			Extensions []pkix.Extension `asn1:"optional"`
		} `asn1:"optional"`
		Extensions []pkix.Extension `asn1:"tag:0,optional,explicit"`
	}
	Algorithm pkix.AlgorithmIdentifier
	Signature asn1.BitString
}

// list is what all lists of one authority say.
type list struct {
	serials map[string]bool
	due     time.Time // of the next list; zero: none is announced
}

// parse reads lists in PEM, or one in DER. It returns them by the name of their authority.
func parse(data []byte) (map[string]*list, error) {
	encoded, err := split(data)
	if err != nil {
		return nil, err
	}
	lists := map[string]*list{}
	for i, der := range encoded {
		var read certificateList
		if rest, err := asn1.Unmarshal(der, &read); err != nil || len(rest) > 0 {
			return nil, fmt.Errorf("list %d is no certificate revocation list in PEM or DER form", i+1)
		}
		issuer := read.Signed.Issuer.String()
		l := lists[issuer]
		if l == nil {
			l = &list{serials: map[string]bool{}}
			lists[issuer] = l
		}
		if read.Signed.NextUpdate.After(l.due) {
			l.due = read.Signed.NextUpdate
		}
		for _, entry := range read.Signed.Entries {
			l.serials[entry.Serial.Text(16)] = true
		}
	}
	return lists, nil
}

// split returns each list in DER. Other blocks of PEM, such as the authority's certificate, are left out.
func split(data []byte) (encoded [][]byte, err error) {
	begun := bytes.Count(data, pemBegin)
	if begun == 0 {
		return [][]byte{data}, nil
	}
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == pemType {
			encoded = append(encoded, block.Bytes)
		}
	}
	if len(encoded) < begun { // package pem skips such a block
		return nil, errors.New("a list is cut off or damaged")
	}
	return encoded, nil
}
