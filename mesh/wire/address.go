package wire

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
)

// Kind says what the To of a message names. Numbers are append-only.
type Kind uint8

const (
	ToClient Kind = 0 // one client; without "/" also all devices of that user
	ToGroup  Kind = 1 // all members of a group, the sender included
	ToAll    Kind = 2 // every client of the tenant; To is empty
	ToOthers Kind = 3 // every client of the tenant except the sending session; To is empty
	ToPrefix Kind = 4 // every client of the tenant with an id that begins with To
	ToUser   Kind = 5 // all devices of the user To, and the client with exactly this id

	ToService Kind = 6 // the least busy instance of a service

	// Only between nodes. Clients cannot name these kinds, so they are not
	// Known. To is a topic, and may be longer than other names.
	ToTopic Kind = 7 // all subscribers of a topic that is no group
	ToShare Kind = 8 // one member of the shared subscription Forward.Share
)

var kindNames = []string{ToClient: "client", ToGroup: "group", ToAll: "all", ToOthers: "others", ToPrefix: "prefix", ToUser: "user", ToService: "service"}

func (k Kind) String() string {
	switch k {
	case ToTopic:
		return "topic"
	case ToShare:
		return "share"
	}
	return Name(kindNames, k, "kind")
}

// Known reports whether this version knows the kind.
func (k Kind) Known() bool { return int(k) < len(kindNames) }

// Cast reports whether a message of this kind goes to whole nodes. Each of these nodes passes the
// message on to its own sessions.
func (k Kind) Cast() bool {
	return k == ToGroup || k == ToAll || k == ToOthers || k == ToPrefix || k == ToTopic
}

// MarshalText makes Kind a word in JSON.
func (k Kind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText reads what MarshalText wrote.
func (k *Kind) UnmarshalText(b []byte) (err error) {
	*k, err = ParseKind(string(b))
	return err
}

// ParseKind reads a name: client, group, all, others, prefix, user or service.
func ParseKind(s string) (Kind, error) { return ParseName[Kind](kindNames, s, "kind") }

// ValidateTo checks a recipient of this kind.
func (k Kind) ValidateTo(to string) error {
	switch k {
	case ToClient:
		return (ClientID{ID: to}).Validate()
	case ToGroup:
		return Topic{Kind: TopicGroup, Name: to}.Validate()
	case ToService:
		return Topic{Kind: TopicService, Name: to}.Validate()
	case ToAll, ToOthers:
		if to != "" {
			return fmt.Errorf("must be empty for kind %s", k)
		}
		return nil
	case ToPrefix:
		if to == "" {
			return errors.New("prefix is empty: use kind all to reach all clients")
		}
		return validName(to, "prefix")
	case ToUser:
		if err := (ClientID{ID: to}).Validate(); err != nil {
			return err
		}
		if (ClientID{ID: to}).User() != to {
			return fmt.Errorf("user %q: names a device", to)
		}
		return nil
	}
	return fmt.Errorf("kind is %d: not one of version %d", uint8(k), ProtocolVersion)
}

// Ref names a stored message: the conversation as a client sees it, and the message's number there.
type Ref struct {
	Kind Kind   `cbor:"1,keyasint,omitempty" json:"kind,omitzero"`
	To   string `cbor:"2,keyasint" json:"to"`
	Seq  uint64 `cbor:"3,keyasint" json:"seq,string"`
}

// Limits of the refs in a frame.
const (
	MaxRefs      = 100
	maxRefsBytes = 4 << 10
)

// MulticastSender returns the sender's instance that recipients see in a message to (k, to). sender is
// the instance of the sender's direct messages, as welcome reported it.
//
// Recipients refuse an older counter after a newer one of the same instance. Messages to a group
// travel on other lanes than direct messages, so each address needs an instance of its own. The
// same holds for requests to a service. There, sender is the secret instance of the login: only the
// asked instance can name the request in an answer.
func MulticastSender(sender uint64, k Kind, to string) uint64 {
	if !k.Cast() && k != ToService {
		return sender
	}
	b := make([]byte, 0, 8+1+MaxClientID)
	b = append(append(binary.BigEndian.AppendUint64(b, sender), byte(k)), to...)
	sum := sha256.Sum256(b)
	return max(binary.BigEndian.Uint64(sum[:]), 1) // zero means none
}

// Limits of groups.
const (
	MaxGroups          = 1000    // of one session
	MaxLoginGroups     = 64      // in one login; join others after the login
	MaxLoginGroupBytes = 3 << 10 // of the names in one login, with 3 bytes more for each
)

// Limits of presence.
const (
	MaxWatches     = 1000    // ids that one session watches
	MaxWatchIDs    = 64      // in one watch frame
	MaxWatchBytes  = 3 << 10 // of the ids in one watch frame, with 3 bytes more for each
	FriendsList    = "friends"
	MaxServiceLoad = 10_000 // requests that an instance takes at once
)

// WatchIDs returns how many of the first ids fit into one watch frame.
func WatchIDs(ids []string) int { return fitting(ids, MaxWatchIDs, MaxWatchBytes) }

// LoginGroups returns how many of the first groups fit into one login.
func LoginGroups(groups []string) int { return fitting(groups, MaxLoginGroups, MaxLoginGroupBytes) }

func fitting(names []string, most, mostBytes int) int {
	bytes := 0
	for i, name := range names {
		if bytes += len(name) + 3; i == most || bytes > mostBytes {
			return i
		}
	}
	return len(names)
}
