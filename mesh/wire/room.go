package wire

import (
	"errors"
	"fmt"
)

// MaxRoomData limits the application's data of a room, in bytes. With it, a head fits MaxHeader.
const MaxRoomData = 4 << 10

// room checks the fields that come with rooms.
func (f *Frame) room() error {
	switch {
	case f.Data != "" && !f.Type.has(withData):
		return errors.New("data is not allowed here")
	case len(f.Data) > MaxRoomData:
		return fmt.Errorf("data has %d bytes: at most %d", len(f.Data), MaxRoomData)
	case (f.Type == TypeRoom || f.Type == TypeRoster) && f.Kind != ToGroup:
		return fmt.Errorf("kind is %s: want group", f.Kind)
	}
	return nil
}
