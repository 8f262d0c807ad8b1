package wire

// Role says on whose behalf a session holds its id.
type Role uint8

const (
	OfAnybody Role = 0 // a server's connection, a client with a server's claim, or any client in development mode
	OfPerson  Role = 1 // a client that may have chosen its name, also through a server that holds its socket
	// OfProgram is an id of a Go program or of a fenced holder.
	OfProgram Role = 2
	// OfPrivateProgram is such an id that accepts only servers, back ends and the clients that name it.
	OfPrivateProgram Role = 3
)

// IsProgram reports whether the role is OfProgram or OfPrivateProgram.
func (r Role) IsProgram() bool { return r == OfProgram || r == OfPrivateProgram }

// These values of Forward.Relay stand for no server. They mark messages that only some of the recipients refuse.
const (
	// RelayOfDevice is that of an MQTT device, which reaches the recipients that do not see the sender, but no private
	// id of a program.
	RelayOfDevice uint64 = 1
	// RelayOfFormerHolder is that of a message which a holder has accepted and then returned. Nobody knows any more how
	// it was marked. It reaches a private id, but no recipient that does not see the sender.
	RelayOfFormerHolder uint64 = 2
)
