package api

import (
	"crypto/x509"
	"testing"
	"time"
)

func TestSurvey(t *testing.T) {
	now := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	cert := func(subject string, life, left int) *x509.Certificate {
		end := now.AddDate(0, 0, left)
		return &x509.Certificate{RawSubject: []byte(subject), NotBefore: end.AddDate(0, 0, -life), NotAfter: end}
	}
	for ending, cases := range []map[string][]*x509.Certificate{
		0: {
			"15 days of a year": {cert("a", 365, 15)},
			"3 days of 10":      {cert("a", 10, 3)},
			"renewed":           {cert("a", 365, 1), cert("a", 365, 300)},
		},
		1: {
			"14 days of a year": {cert("a", 365, 14)},
			"2 days of 10":      {cert("a", 10, 2)},
			"expired":           {cert("a", 10, -1)},
			"the issuer":        {cert("a", 90, 80), cert("b", 365, 5)},
		},
	} {
		sources := SurveyCertificates(cases, now)
		if len(sources) != len(cases) {
			t.Fatalf("%+v", sources)
		}
		for _, s := range sources {
			if hints := s.Hints("n1", "replace it", now); len(hints) != ending {
				t.Errorf("%s: %q", s.Name, hints)
			}
		}
	}
}
