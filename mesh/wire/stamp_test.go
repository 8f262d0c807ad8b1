package wire

import (
	"bytes"
	"testing"
)

func TestStampLogKeepsTheMostRecentKeys(t *testing.T) {
	log := StampLog(nil).With(1, 10).With(2, 20)
	for key := range uint64(stampsInLog - 1) {
		log = log.With(1, 11).With(100+key, 1)
	}
	if log.Applied(1) != 11 || log.Applied(2) != 0 || log.Applied(100) != 1 {
		t.Errorf("the log is %x", log)
	}
}

func FuzzStampLog(f *testing.F) {
	f.Add([]byte("sixteen bytes... and a rest"), uint64(1), uint64(2))
	f.Fuzz(func(t *testing.T, stored []byte, key, number uint64) {
		before := bytes.Clone(stored)
		log := StampLog(stored).With(key, number)
		if log.Applied(key) != number || len(log) > stampsInLog*stampEntry || !bytes.Equal(stored, before) {
			t.Errorf("%x has become %x", before, log)
		}
	})
}
