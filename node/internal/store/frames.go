package store

import "imroute/mesh/wire"

// FrameOf makes the frame in which a user learns of a change. It returns nil if nobody hears of its
// kind. A message names its recipient. All other frames name the conversation as the user sees it.
func FrameOf(c *Change, user string) *wire.Frame {
	fillFrame := kinds[c.Kind].fillFrame
	if fillFrame == nil {
		return nil
	}
	to := c.Seen(user)
	f := &wire.Frame{Kind: to.Kind, To: to.Name, Seq: uint64(c.Seq), At: uint64(c.At)}
	fillFrame(f, c)
	return f
}

func fillMessage(f *wire.Frame, c *Change) {
	f.Type, f.From, f.Kind, f.To = wire.TypeDeliver, c.From, c.To.Kind, c.To.Name
	f.Instance, f.ID, f.Time, f.Refs = c.Sender, c.ID, uint64(SentAt(c).UnixMilli()), c.Refs
	f.Props, f.Payload = c.Content()
	f.Data, f.Trace = c.Data, c.Trace
	if c.Gone {
		f.Code = wire.Gone
	}
	if s := c.State; s != nil {
		f.Revised, f.Edited, f.Reactions = uint64(s.Revised), uint64(s.Edited), s.Reactions
		if s.Incomplete {
			f.Incomplete = 1
		}
		if s.Stopped {
			f.Stopped = 1
		}
	}
	if c.Imported {
		f.Imported = 1
	}
	if IsStreaming(c) {
		f.Open = 1
	}
}

func fillRevision(f *wire.Frame, c *Change, t wire.Type) {
	f.Type, f.From, f.Time = t, c.From, uint64(c.Time.UnixMilli())
}

func fillRecall(f *wire.Frame, c *Change) { f.Type, f.Client = wire.TypeRecall, c.From }
func fillMark(f *wire.Frame, c *Change)   { f.Type, f.Client = wire.TypeMark, c.From }
func fillJoin(f *wire.Frame, _ *Change)   { f.Type = wire.TypeHead }
func fillLeave(f *wire.Frame, _ *Change)  { f.Type, f.Code = wire.TypeLeave, wire.Left }

// fillForget makes a recall of all messages up to Seq.
func fillForget(f *wire.Frame, _ *Change) { f.Type, f.First = wire.TypeRecall, 1 }

func fillErase(f *wire.Frame, c *Change) {
	fillForget(f, c)
	if c.To.Kind == wire.ToClient {
		f.Code = wire.Gone
	}
}
