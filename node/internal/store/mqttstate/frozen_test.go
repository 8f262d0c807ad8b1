package mqttstate_test

import (
	"os"
	"reflect"
	"testing"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
)

// A log may have commands that the program before an upgrade wrote. This one has every field. The
// frozen rows are tested in package store.
func everyField() Command {
	s := Subscription{Filter: "a/#", Share: "g", QoS: 2, NoLocal: true, RetainAsPublished: true, ID: 3}
	ack := Ack{Done: []uint64{4}, Received: []uint64{5}}
	return Command{
		Epoch: 1,
		Open: &Open{
			Owner: Owner{Node: 6, Incarnation: 7}, Cluster: 8, CleanStart: true, Expiry: Never, QueueBytes: 9,
			Will: &Will{Message: []byte("will"), Delay: 10, Expiry: 11},
		},
		Close:       &Close{Unseen: true, SendWill: true, Expiry: 12, Sent: 13, Ack: ack},
		Subscribe:   &Subscribe{Subscription: s, Retained: true},
		Unsubscribe: &s,
		Publish: &Publish{
			Message: []byte("message"), PacketID: 14, Served: []string{"served"}, Only: []string{"only"}, Mixed: []string{"mixed"},
			Pins: []filter.Pin{{Share: filter.ShareID("served"), Node: 18, Incarnation: 19}},
		},
		Ack:      &ack,
		Release:  new(uint16(15)),
		Expire:   &Expire{},
		Discard:  &Discard{Exact: true},
		HandOver: &HandOver{Subscription: "$share/g/a"},
		Sweep:    &Sweep{Sent: []uint64{16}, Retained: [][]byte{[]byte("key")}, Streams: []uint64{17}},
	}
}

func TestFrozenCommand(t *testing.T) {
	var got Command
	err := wire.Unmarshal(must(os.ReadFile("../../../../testdata/formats/4/ledger/command")), &got)
	if err != nil || !reflect.DeepEqual(got, everyField()) {
		t.Errorf("%+v, %v", got, err)
	}
}
