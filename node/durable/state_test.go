package durable

import (
	"encoding/json/jsontext"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"
)

type item struct{ Name string }

// formerCart lacks the fields Coupon, Address.Floor and Items.Price.
type formerCart struct {
	Total   int `json:",omitzero"`
	Address struct{ Street string }
	Items   []item
	ByName  map[string]item
}

func (c *formerCart) Change(_ *Turn, how string) (None, error) {
	switch how {
	case "total":
		c.Total = 0
	case "street":
		c.Address.Street = "B"
	case "append":
		c.Items = append([]item{{"new"}}, c.Items...)
	case "remove":
		c.Items = c.Items[1:]
		delete(c.ByName, "a")
	case "rename":
		c.Items[0].Name = "other"
	}
	return None{}, nil
}

func TestUnknownFieldsSurvive(t *testing.T) {
	const (
		address = `"Address":{"Floor":2,"Street":"A"},`
		byName  = `"ByName":{"a":{"Name":"a","Price":1}},`
		coupon  = `"Coupon":"x",`
		items   = `"Items":[{"Name":"a","Price":1},{"Name":"b","Price":2}]`
		stored  = `{` + address + byName + coupon + items + `,"total":3}`
	)
	set, err := methodsOf(reflect.TypeFor[formerCart]())
	if err != nil {
		t.Fatal(err)
	}
	for how, want := range map[string]string{
		"nothing": stored,
		"total":   `{` + address + byName + coupon + items + `}`,
		"street":  `{"Address":{"Floor":2,"Street":"B"},` + byName + coupon + items + `,"Total":3}`,
		"append":  `{` + address + byName + coupon + `"Items":[{"Name":"new"},{"Name":"a","Price":1},{"Name":"b","Price":2}],"Total":3}`,
		"remove":  `{` + address + `"ByName":{},` + coupon + `"Items":[{"Name":"b","Price":2}],"Total":3}`,
		"rename":  "",
	} {
		state, _, err := set.run(&Turn{}, &call{Method: "Change", Arg: jsontext.Value(`"` + how + `"`)}, storedState{json: []byte(stored)})
		if want == "" && (err == nil || !strings.Contains(err.Error(), "/Items")) {
			t.Errorf("%s: got %s, %v, want a refusal that names the list", how, state.json, err)
		} else if want != "" && string(state.json) != want {
			t.Errorf("%s: %v\n got %s\nwant %s", how, err, state.json, want)
		}
	}
}

func TestRenamedFieldIsRefused(t *testing.T) {
	set, err := methodsOf(reflect.TypeFor[formerCart]())
	if err != nil {
		t.Fatal(err)
	}
	const address, lists = `"Address":{"Street":"A"}`, `"Items":[],"ByName":{}`
	for stored, want := range map[string]string{
		`{` + address + `,"Lines":[{"Name":"a"}],"ByName":{}}`:      `"/Lines", which this build lacks, and lacks "/Items"`,
		`{"Address":{"Road":"A"},` + lists + `}`:                    `json:"Road"`,
		`{` + address + `,"Items":[{"Title":"a"}],"ByName":{}}`:     `"/Items/0/Title"`,
		`{` + address + `,"Items":[],"ByName":{"a":{"Title":"a"}}}`: `"/ByName/a/Title"`,

		`{` + address + `}`:                               "", // this build has added fields
		`{` + address + `,` + lists + `,"Lines":[]}`:      "", // another one has
		`{` + address + `,` + lists + `,"Discount":1}`:    "", // Total has omitzero
		`{` + address + `,"Coupon":"x","Gift":null}`:      "", // no new field could have these values
		`{"address":{"street":"A","Zip":"1"},"Items":[]}`: "",
	} {
		_, _, err := set.run(&Turn{}, &call{Method: "Change", Arg: jsontext.Value(`"nothing"`)}, storedState{json: []byte(stored)})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", stored, err, want)
		}
	}
}

type tree struct {
	Children []*tree
	At       time.Time
	For      time.Duration
	Raw      jsontext.Value
}

func TestTypesThatJSONWouldDamage(t *testing.T) {
	if err := checkType(reflect.TypeFor[tree](), "tree"); err != nil {
		t.Error(err)
	}
	for want, value := range map[string]any{
		"skip the field S.count": struct{ count int }{},
		"skip the field S.Cache": struct {
			Cache int `json:"-"`
		}{},
		"skip the field S.Mutex.":  struct{ sync.Mutex }{},
		"S.Items.Any is the inter": struct{ Items []struct{ Any any } }{},
		"the keys of S.Cells":      struct{ Cells map[item]string }{},
		"S.Done is a chan":         struct{ Done chan int }{},
		"S embeds time.Time": struct {
			time.Time
			N int
		}{},
		"S.Name has the same name": struct {
			item
			Name string
		}{},
	} {
		if err := checkType(reflect.TypeOf(value), "S"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestSharedStructsAreRefused(t *testing.T) {
	type auction struct {
		Best           *item
		Bids           []item
		ByName         map[string]*item
		Opened, Closed *time.Time
	}
	bids, now := []item{{}, {}}, time.Now()
	for name, c := range map[string]struct {
		state  auction
		shares bool
	}{
		"an element of a list": {auction{Best: &bids[1], Bids: bids}, true},
		"an element of a map":  {auction{Best: &bids[0], ByName: map[string]*item{"ann": &bids[0]}}, true},
		"a copy":               {auction{Best: new(bids[1]), Bids: bids}, false},
		"a time":               {auction{Opened: &now, Closed: &now}, false},
	} {
		set := &methodSet{mayShare: pointsToStructs(reflect.TypeFor[auction]())}
		s := decodedState{set: set, value: reflect.ValueOf(&c.state)}
		if _, err := s.encode(); (err != nil) != c.shares {
			t.Errorf("%s: %v", name, err)
		}
	}
}

type (
	byValue    struct{ N int }
	wrongForm  struct{ N int }
	unexported struct{ N int }
)

func (byValue) Add(*Turn, int) (int, error)     { return 0, nil }
func (*wrongForm) Add(*Turn) error              { return nil }
func (*unexported) Add(*Turn, int) (int, error) { return 0, nil }
func (*unexported) add(*Turn, int) (int, error) { return 0, nil }

func TestMethodsThatCannotBeCalled(t *testing.T) {
	for want, state := range map[string]reflect.Type{
		"only a copy": reflect.TypeFor[byValue](), "have the form": reflect.TypeFor[wrongForm](), "no exported method": reflect.TypeFor[item](),
	} {
		if _, err := methodsOf(state); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", state, err, want)
		}
	}
	for _, method := range []func(*unexported, *Turn, int) (int, error){(*unexported).add, func(*unexported, *Turn, int) (int, error) { return 0, nil }} {
		if name, err := nameOf(method); err == nil {
			t.Errorf("a function is taken for the method %s", name)
		}
	}
}

func FuzzParseCall(f *testing.F) {
	f.Add(`{"Credit": 5, "@callers": ["a"], "@first": "0000000000000001-1"}`)
	f.Add(`{"Transfer": {"To": "b"}, "@once": true, "@type": "sales.Wallet", "@ids": "wallet-"}`)
	f.Fuzz(func(t *testing.T, payload string) {
		c, err := parseCall([]byte(payload))
		if err != nil {
			return
		}
		written, err := c.payload()
		if err != nil {
			t.Fatal(err)
		}
		if again, err := parseCall(written); err != nil || again.Method != c.Method || again.First != c.First || again.Kind != c.Kind {
			t.Fatalf("%s is read as %+v, %v", written, again, err)
		}
	})
}
