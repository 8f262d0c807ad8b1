package store

import (
	"encoding/base64"
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// FeedEntryOf returns a change as back ends see it.
func FeedEntryOf(c *Change) admin.Change {
	traits := &kinds[c.Kind]
	entry := admin.Change{
		At: uint64(c.At), Type: traits.InFeed, Time: SentAt(c).UTC(), Tenant: c.Tenant,
		Kind: kindForBackEnds(c.To.Kind), To: c.To.Name, From: c.From, Seq: uint64(c.Seq),
	}
	if traits.describe != nil {
		traits.describe(&entry, c)
	}
	return entry
}

func describeMessage(entry *admin.Change, c *Change) {
	entry.ID = wire.MessageID{Instance: c.Sender, Counter: c.ID}.String()
	entry.Open, entry.Incomplete, entry.Imported = IsStreaming(c), c.Kind == Abandon, c.Imported
	entry.Stopped, entry.Data = c.Kind == Stop, admin.JSON(c.Data)
	describeContent(entry, c)
}

func describeStall(entry *admin.Change, c *Change) {
	describeMessage(entry, c)
	entry.Payload = nil
}

func describeData(entry *admin.Change, c *Change) { entry.Data = admin.JSON(c.Payload) }

func describeContent(entry *admin.Change, c *Change) {
	_, payload := c.Content()
	switch {
	case c.Gone:
		entry.Recalled = true
	case utf8.Valid(payload):
		entry.Payload = new(string(payload))
	default:
		entry.PayloadB64 = new(base64.StdEncoding.EncodeToString(payload))
	}
	for _, r := range c.Refs {
		entry.Refs = append(entry.Refs, admin.MessageRef{Kind: kindForBackEnds(r.Kind), With: r.To, Seq: r.Seq})
	}
}

// describeForget names a user only to identify a direct conversation: nobody made the change.
func describeForget(entry *admin.Change, c *Change) {
	entry.From = UserOf(c.From)
	if c.To.Kind == wire.ToGroup {
		entry.From = ""
	}
}

func describeReaction(entry *admin.Change, c *Change) {
	key, count := ReactionOf(c)
	entry.Key, entry.Count = key, &count
}

func describeRoom(entry *admin.Change, c *Change) {
	room := RoomOf(c)
	entry.From, entry.History, entry.Data = "", admin.HistoryJoined, admin.JSON(room.Data)
	if room.AllHistory {
		entry.History = admin.HistoryAll
	}
}

func describeRoomDeletion(entry *admin.Change, _ *Change) { entry.From = "" }

func describePreferences(entry *admin.Change, c *Change) {
	muted, data := PreferencesOf(c)
	entry.Muted, entry.OwnData = &muted, data
}

func kindForBackEnds(k wire.Kind) wire.Kind {
	if k == wire.ToClient {
		return wire.ToUser
	}
	return k
}
