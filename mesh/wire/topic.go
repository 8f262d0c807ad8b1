package wire

import (
	"fmt"
)

// TopicKind distinguishes groups and services. All members of a group get a message. One instance
// of a service gets a request. Numbers are append-only.
type TopicKind uint8

const (
	TopicGroup   TopicKind = 1
	TopicService TopicKind = 2

	// Subscriptions. Clients cannot name these kinds, so they are not
	// Known. The name of a filter is its shape, AfterShape and its text. The name of a share is that
	// of its filter, BeforeShare and its own.
	TopicFilter TopicKind = 3 // all members get the messages to the topics that match
	TopicShare  TopicKind = 4 // one member gets each of them
)

// Separators in the names of filters and shares.
const (
	AfterShape  = ":"
	BeforeShare = "*"
)

var topicKindNames = []string{TopicGroup: "group", TopicService: "service", TopicFilter: "filter", TopicShare: "share"}

func (k TopicKind) String() string { return Name(topicKindNames, k, "topic_kind") }

// Known reports whether this version knows the kind.
func (k TopicKind) Known() bool { return k == TopicGroup || k == TopicService }

// MarshalText makes TopicKind a word in JSON.
func (k TopicKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText reads what MarshalText wrote.
func (k *TopicKind) UnmarshalText(b []byte) (err error) {
	*k, err = ParseName[TopicKind](topicKindNames, string(b), "topic kind")
	return err
}

// ParseTopicKind reads "group" or "service".
func ParseTopicKind(s string) (TopicKind, error) {
	return ParseName[TopicKind](topicKindNames[:TopicFilter], s, "topic kind")
}

// MaxTopicName is the longest name of a group or service, in bytes.
const MaxTopicName = MaxClientID

// Topic names a group or a service of a tenant. A group and a service may have the same name.
type Topic struct {
	Tenant string    `cbor:"1,keyasint,omitempty" json:"tenant,omitempty"`
	Kind   TopicKind `cbor:"2,keyasint" json:"kind"`
	Name   string    `cbor:"3,keyasint" json:"name"`
}

// String returns kind, tenant and name, for example "group acme:lobby".
func (t Topic) String() string {
	if t.Tenant == "" {
		return t.Kind.String() + " " + t.Name
	}
	return t.Kind.String() + " " + t.Tenant + ":" + t.Name
}

// HashID is like ClientID.HashID.
func (t Topic) HashID() uint64 { return HashKey(0).Topic(t) }

// Validate checks kind, tenant and name. A name has 1 to 255 bytes of UTF-8, without control
// characters and '*'. Slashes have no meaning.
func (t Topic) Validate() error {
	if !t.Kind.Known() {
		return fmt.Errorf("topic kind is %d: want 1 (group) or 2 (service)", uint8(t.Kind))
	}
	if err := validTenant(t.Tenant); err != nil {
		return err
	}
	return validName(t.Name, t.Kind.String()+" name")
}
