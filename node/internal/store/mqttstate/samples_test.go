package mqttstate

import (
	"bytes"
	"encoding/hex"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"testing"

	"imroute/node/internal/base/mqttmsg"
)

// rowTypes has the value of each kind of row, and of each part of a session. A message has an encoding
// of its own.
var rowTypes = map[string]any{
	"rowTotals": totals{}, "rowStream": stream{}, "rowEnded": endedQueue{}, "rowOutgoing": Outgoing{}, "rowSession": record{},
	"rowMessage": nil, "rowReferences": 0, "rowChunk": []entry{}, "rowRetained": retained{}, "rowGiven": uint64(0),
	"partSubscription": subscription{}, "partInbound": uint64(0), "partPins": pinned{}, "partWill": Will{},
	"rowFence": fence{}, "partFormer": formerWill{}, "rowBroadcast": broadcast{},
}

// readAll returns the files that match a pattern, one after the other.
func readAll(t *testing.T, pattern string) (all []byte) {
	names, _ := filepath.Glob(pattern)
	for _, name := range names {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, b...)
	}
	return all
}

// recordFields sets an element for each encoded field in v: true once one such field has a value.
func recordFields(filled map[string]bool, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		recordFields(filled, v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			recordFields(filled, v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			field := v.Type().Field(i)
			if tag := field.Tag.Get("cbor"); tag != "" && tag != "-" {
				name := "field " + v.Type().Name() + "." + field.Name
				filled[name] = filled[name] || !v.Field(i).IsZero()
				recordFields(filled, v.Field(i))
			}
		}
	}
}

// The dumps stand for both stores, which package store compares. See there for writing a sample.
func TestSamplesHaveEveryRowAndField(t *testing.T) {
	const samples = "../../../../testdata/formats/*/"
	filled, kinds := map[string]bool{}, map[string]string{}
	for _, m := range regexp.MustCompile(`((row|part)[A-Z]\w*) += '(.)'`).FindAllStringSubmatch(string(readAll(t, "*.go")), -1) {
		filled[m[1]], kinds[m[2]+m[3]] = false, m[1]
	}
	if len(kinds) != len(rowTypes) {
		t.Fatalf("rowTypes does not have just these: %v", kinds)
	}
	insert := regexp.MustCompile(`imroute.ledger VALUES \('\\x(\w+)', '\\x(\w+)'\)`)
	for _, m := range insert.FindAllStringSubmatch(string(readAll(t, samples+"ledger*/postgres.sql")), -1) {
		k, _ := hex.DecodeString(m[1])
		value, _ := hex.DecodeString(m[2])
		kind := kinds["row"+string(k[:1])]
		if k[0] == rowSession && len(k) > numberedKey {
			kind = kinds["part"+string(k[numberedKey])]
		}
		filled[kind] = true
		if k[0] == rowMessage {
			continue
		}
		v := reflect.New(reflect.TypeOf(rowTypes[kind]))
		if err := decode(value, v.Interface()); err != nil || !bytes.Equal(encode(v.Interface()), value) {
			t.Errorf("the row %x has %x, which is read as %+v: %v", k, value, v.Elem(), err)
		}
		recordFields(filled, v)
	}
	for name, of := range map[string]any{"command": Command{}, "facts": Decisions{}, "session": record{}} {
		files, _ := filepath.Glob(samples + "ledger*/" + name)
		for _, file := range files {
			v, frozen := reflect.New(reflect.TypeOf(of)), readAll(t, file)
			if err := decode(frozen, v.Interface()); err != nil || !bytes.Equal(encode(v.Interface()), frozen) {
				t.Errorf("%s is read as %+v: %v", file, v.Elem(), err)
			}
			recordFields(filled, v)
		}
	}
	for name, found := range filled {
		if !found {
			t.Errorf("no sample has %s", name)
		}
	}
}

func TestFrozenDiscardOfOneSession(t *testing.T) {
	var c Command
	err := decode(readAll(t, "../../../../testdata/formats/8/ledger-discard/command"), &c)
	if err != nil || !reflect.DeepEqual(c, Command{Discard: &Discard{Exact: true, Number: 7}}) {
		t.Errorf("%+v, %v", c.Discard, err)
	}
}

func TestFrozenDecisionsAboutRepeatedOpens(t *testing.T) {
	decisions, err := readDecisions(readAll(t, "../../../../testdata/formats/8/ledger-opens/facts"))
	if err != nil || decisions == nil || !decisions.opensOnce {
		t.Errorf("%+v, %v", decisions, err)
	}
}

func TestFrozenGrants(t *testing.T) {
	const sample = "../../../../testdata/formats/9/ledger-grants/"
	var c Command
	if err := decode(readAll(t, sample+"command"), &c); err != nil || c.Open.Grant != mqttmsg.GrantNone || !c.Open.Will.OfMember {
		t.Errorf("%+v, %v", c.Open, err)
	}
	var r record
	if err := decode(readAll(t, sample+"session"), &r); err != nil || r.Grant != mqttmsg.GrantOfDevices {
		t.Errorf("%+v, %v", r, err)
	}
	decisions, err := readDecisions(readAll(t, sample+"facts"))
	if b := (&batch{decisions: decisions}); err != nil || !b.isOpen("", "lobby") || !b.isOpen("demo", "board") || b.isOpen("", "board") {
		t.Errorf("%+v, %v", decisions, err)
	}
}
