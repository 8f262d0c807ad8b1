package embedded

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// The keys of a state are hashes, and a store.Loader needs names. Most of them stand in changes. Once
// retention has deleted those, other rows still have a conversation's address, and its hash tells the tenant.
//
// What a dump finds out may not fit into memory, so it adds these rows to its copy of the state.
const (
	scratchNamespace = 0xf0 // hash → store.Namespace
	scratchAddress   = 0xf1 // conversation → store.Namespace, whose tenant is a guess
	scratchPlace     = 0xf2 // at → place
)

// findNames writes a scratchNamespace for each conversation, and for each user whose name the state has.
func (d *dump) findNames() error {
	for _, step := range []struct {
		prefix []byte
		visit  func(k, v []byte) error
	}{
		{[]byte{rowChange}, d.learnFromChange},
		{[]byte{rowUsage}, d.learnFromUsage},
		{attributeKey(hash{}, nil), d.learnFromStoreAttribute},
		{[]byte{rowMembership}, d.addressFromMembership},
		{[]byte{rowSpan}, d.addressFromSpan},
		{[]byte{rowWritten}, d.addressFromWritten},
		{[]byte{scratchAddress}, d.findTenant},
		{[]byte{rowMembership}, d.learnFromMembership},
	} {
		if err := d.each(step.prefix, step.visit); err != nil {
			return err
		}
	}
	return d.name(hash{}, store.Namespace{})
}

// namespace returns the user or conversation that has a hash, or else a placeholder.
func (d *dump) namespace(h hash) (namespace store.Namespace, named bool, err error) {
	if namespace, named = d.namespaces.Get(h); named {
		return namespace, true, nil
	}
	if named, err = d.readScratch(scratchNamespace, h, &namespace); !named || err != nil {
		return store.PlaceholderUser(h), false, err
	}
	d.namespaces.Put(h, namespace)
	return namespace, true, nil
}

func (d *dump) name(h hash, namespace store.Namespace) error {
	if _, named := d.namespaces.Get(h); named {
		return nil
	}
	d.namespaces.Put(h, namespace)
	return d.writeScratch(scratchNamespace, h, namespace)
}

func (d *dump) readScratch(kind byte, h hash, namespace *store.Namespace) (found bool, err error) {
	v, err := d.s.get(key(kind, []hash{h}))
	if v == nil || err != nil {
		return false, err
	}
	return true, wire.Unmarshal(v, namespace)
}

func (d *dump) writeScratch(kind byte, h hash, namespace store.Namespace) error {
	v, _ := wire.Marshal(namespace) // every field has a form in CBOR
	return d.s.db.Set(key(kind, []hash{h}), v, pebble.NoSync)
}

func (d *dump) learn(namespace store.Namespace) error {
	d.tenants[namespace.Tenant] = true
	return d.name(store.KeyOfNamespace(namespace, conversation, hashOfUser), namespace)
}

func (d *dump) learnFromChange(_, v []byte) error {
	var c store.Change
	if err := store.DecodeChange(&c, v); err != nil {
		return err
	}
	conv := store.NamespaceOf(&c.Op)
	return errors.Join(d.learn(conv), d.learn(store.Namespace{Tenant: conv.Tenant, User: conv.User}))
}

func (d *dump) learnFromUsage(k, _ []byte) error {
	d.tenants[string(k[1:])] = true
	return nil
}

func (d *dump) learnFromStoreAttribute(k, _ []byte) error {
	if room, listed := store.ListedRoom(k[1+len(hash{}):]); listed {
		return d.learn(room)
	}
	return nil
}

func (d *dump) learnFromMembership(k, v []byte) error {
	conv, m, err := d.memberOf(k, v)
	if m == nil || err != nil || !d.tenants[conv.Tenant] {
		return err
	}
	return d.learn(store.Namespace{Tenant: conv.Tenant, User: conv.User})
}

// memberOf reads a membership, and returns the conversation as that member sees it. m is nil if the user
// has left.
func (d *dump) memberOf(k, v []byte) (conv store.Namespace, m *store.Membership, err error) {
	if m, err = decodeMembership(v); err != nil || m.To.Kind&leftBit != 0 {
		return conv, nil, err
	}
	if conv, _, err = d.namespace(hash(k[17:])); err != nil {
		return conv, nil, err
	}
	switch {
	case m.To.Kind == wire.ToGroup:
		var user []byte
		user, err = d.s.get(key(rowMember, []hash{hash(k[17:]), hash(k[1:])}))
		conv.User = string(user)
	case m.To != conv.With:
		conv.User, conv.With = conv.With.Name, m.To
	}
	return conv, m, err
}

func (d *dump) addressFromMembership(k, v []byte) error {
	m, err := decodeMembership(v)
	if err != nil {
		return err
	}
	m.To.Kind &^= leftBit
	return d.attributeAddress(k, m.To)
}

func (d *dump) addressFromSpan(k, v []byte) error {
	span, err := decodeSpan(k, v)
	if err != nil {
		return err
	}
	return d.attributeAddress(k, store.AddressOf(wire.ToGroup, span.Group))
}

func (d *dump) addressFromWritten(k, v []byte) error {
	return d.attributeAddress(k, store.AddressOf(wire.ToGroup, string(v)))
}

// attributeAddress takes a key that has a user and a conversation, and the address at which that user sees it.
// Each user of a direct conversation supplies the name of the other.
func (d *dump) attributeAddress(k []byte, with store.Address) error {
	conv := hash(k[17:])
	if _, named, err := d.namespace(conv); named || err != nil {
		return err
	}
	namespace := store.Namespace{With: with}
	if _, err := d.readScratch(scratchAddress, conv, &namespace); err != nil {
		return err
	}
	if with.Kind != wire.ToGroup {
		namespace.User = with.Name
	}
	user, named, err := d.namespace(hash(k[1:]))
	if named {
		namespace.Tenant = user.Tenant
	}
	return errors.Join(err, d.writeScratch(scratchAddress, conv, namespace))
}

func (d *dump) findTenant(k, v []byte) error {
	var namespace store.Namespace
	if err := wire.Unmarshal(v, &namespace); err != nil {
		return err
	}
	conv := hash(k[1:])
	namespace.Tenant = d.tenantOf(conv, namespace)
	return d.name(conv, namespace)
}

func (d *dump) tenantOf(conv hash, guess store.Namespace) string {
	if conversation(guess.Tenant, guess.User, guess.With) == conv {
		return guess.Tenant
	}
	for tenant := range d.tenants {
		if conversation(tenant, guess.User, guess.With) == conv {
			return tenant
		}
	}
	return store.Placeholder(conv)
}
