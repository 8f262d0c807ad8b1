package mesh

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/quic-go/quic-go"

	"imroute/mesh/identity"
)

// Streams grow as far as they may, and then stall.
func TestWindowsStayWithinTheirSum(t *testing.T) {
	c := &credits{spare: sharedWindow}
	windows := make([]int64, DefaultStreams)
	var sum int64
	for i := range windows {
		windows[i] = baseWindow
		for range 10 {
			windows[i] = c.resize(windows[i], 2*windows[i])
		}
		sum += windows[i]
	}
	if first, last := windows[0], windows[len(windows)-1]; first < 4<<20 || last < baseWindow || sum > DefaultStreams*baseWindow+sharedWindow {
		t.Errorf("the windows go from %d to %d, and add up to %d", first, last, sum)
	}
	for _, window := range windows {
		c.release(window)
	}
	if c.spare != sharedWindow {
		t.Errorf("%d bytes are spare after all streams have ended", c.spare)
	}
}

type admitsGuests struct{ Membership }

func (admitsGuests) GuestKeys(yield func([]byte) bool) { yield([]byte("key")) }

// Such a guest would wait for no credit, so nothing would bound the memory of its streams.
func TestGuestThatIsTooOldIsRefused(t *testing.T) {
	node := newCluster(t).start(1, configure(func(cfg *Config) {
		cfg.Membership = admitsGuests{cfg.Membership}
		cfg.Guest = func(*Guest) GuestAnswers { return GuestAnswers{} }
	}))
	s, err := dialSocket(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	conf := defaultLimits.quicConfig()
	conf.MaxIncomingUniStreams, conf.EnableStreamResetPartialDelivery = -1, false // as in 0.9.0
	_, err = dialGuest(testContext(t), s, node.Addr().String(), conf, []byte("key"), 1, 0)
	if err = closedBecause(err); !errors.Is(err, identity.ErrRefused) || !strings.Contains(err.Error(), "imroute 0.10.0 or later") {
		t.Errorf("the guest gets %v", err)
	}
}

func FuzzGrants(f *testing.F) {
	f.Add(appendGrant(appendGrant(nil, 4, 1<<40), 8, creditEnd))
	f.Add(bytes.Repeat([]byte{0xff}, 30))
	f.Fuzz(func(t *testing.T, b []byte) {
		reencode := func(b []byte) (again []byte) {
			readGrants(bytes.NewReader(b), func(id quic.StreamID, offset int64) {
				if id < 0 || offset < 0 {
					t.Errorf("stream %d, offset %d", id, offset)
				}
				again = appendGrant(again, id, offset)
			})
			return again
		}
		if once := reencode(b); !bytes.Equal(reencode(once), once) {
			t.Errorf("%x changes when it is read again", once)
		}
	})
}
