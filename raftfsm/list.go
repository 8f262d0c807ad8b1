package raftfsm

import (
	"cmp"
	"encoding/base64"
	"errors"
	"iter"
	"math"
	"slices"
	"strings"

	"imroute/mesh/wire"
)

// ErrBadCursor is returned for a cursor that Routes did not make.
var ErrBadCursor = errors.New("this cursor is not from a listing of routes: start again without one")

// RouteQuery asks for a page of the live routes.
type RouteQuery struct {
	Tenant *string // nil: all tenants
	Prefix string  // of the ids
	// Filter must return true for a route too, unless it is nil. It must not keep its argument.
	Filter func(Route) bool
	Cursor string // empty: the first page
	Limit  int
}

// Selects reports whether an id has the query's tenant and prefix.
func (q *RouteQuery) Selects(c wire.ClientID) bool {
	return (q.Tenant == nil || c.Tenant == *q.Tenant) && strings.HasPrefix(c.ID, q.Prefix)
}

// Routes returns a page, and the cursor of the next one, which is empty at the end. The view should come
// from GrabRoutes.
//
// Routes are sorted by the hashes of their ids, which are the same in every view. So a listing may
// continue in a later view: it returns each route that existed all the time exactly once.
func (v *View) Routes(q RouteQuery) (routes []Route, next string, err error) {
	var after key // of the last route that the caller has
	if q.Cursor != "" {
		c, err := decodeCursor(q.Cursor)
		if err != nil {
			return nil, "", err
		}
		after = makeKey(v.meta.HashKey, c)
	}
	for list := range v.candidates(&q, after) {
		slices.SortFunc(list, func(a, b item) int { return compareKeys(a.key, b.key) })
		for _, it := range list {
			o := v.owners[it.p.owner(it.off)]
			if !o.live || compareKeys(it.key, after) <= 0 || q.Filter != nil && !q.Filter(sharedRoute(it.p, it.off, o)) || !q.Selects(it.ClientID) {
				continue
			}
			if len(routes) >= q.Limit {
				return routes, nextCursor(routes, q.Cursor), nil
			}
			routes = append(routes, route(it.p, it.off, o))
		}
	}
	return routes, "", nil
}

// candidates yields lists that have all rows after a key which q selects, and perhaps others. Each list has higher
// hashes than the one before, and is valid until the next.
func (v *View) candidates(q *RouteQuery, after key) iter.Seq[[]item] {
	return func(yield func([]item) bool) {
		first := stripeOf(after.h)
		root := &v.stripes[first].root
		i, _ := root.span(root.index(after))
		var list []item
		for n := first; n < stripes; n, i = n+1, 0 {
			var indexed bool
			if list, indexed = v.fromIndex(list[:0], n, q); indexed && !yield(list) {
				return
			}
			for !indexed && i < len(v.stripes[n].root.refs) {
				if list, i = v.group(list[:0], n, i); !yield(list) {
					return
				}
			}
		}
	}
}

// fromIndex appends the rows of stripe n that q selects. It returns false if the stripe has no index, or if reading
// the pages is cheaper: with m such rows, a page of the listing is full after q.Limit × rows / m rows.
func (v *View) fromIndex(list []item, n int, q *RouteQuery) (_ []item, indexed bool) {
	names, s := v.routeNames[n], &v.stripes[n]
	if names == nil {
		return list, false
	}
	tenants := tenantsOf(names)
	if q.Tenant != nil {
		tenants = slices.Values([]string{*q.Tenant})
	}
	most := int(math.Sqrt(float64(q.Limit) * float64(names.Len())))
	for tenant := range tenants {
		for c := range idsBetween(names, tenant, q.Prefix, q.Prefix+afterAllIDs) {
			if len(list) == most {
				return list, false
			}
			list = append(list, item{ClientID: c})
		}
	}
	for i := range list {
		k := makeKey(v.meta.HashKey, list[i].ClientID)
		pl, _ := s.find(k) // the index has exactly the view's rows
		list[i] = item{k, pl.page(), pl.off}
	}
	return list, true
}

func nextCursor(routes []Route, old string) string {
	if len(routes) == 0 {
		return old
	}
	last := routes[len(routes)-1].Client
	return base64.RawURLEncoding.EncodeToString([]byte(last.Tenant + "\x00" + last.ID))
}

func decodeCursor(s string) (wire.ClientID, error) {
	b, err := base64.RawURLEncoding.DecodeString(s)
	tenant, id, ok := strings.Cut(string(b), "\x00")
	if err != nil || !ok || id == "" {
		return wire.ClientID{}, ErrBadCursor
	}
	return wire.ClientID{Tenant: tenant, ID: id}, nil
}

// item is a row with its sort key.
type item struct {
	key
	p   page
	off int
}

func compareKeys(a, b key) int {
	return cmp.Or(cmp.Compare(a.h, b.h), cmp.Compare(a.hid, b.hid), cmp.Compare(a.Tenant, b.Tenant), cmp.Compare(a.ID, b.ID))
}

// group appends all rows of the users whose hashes share a page: that of entry i in the root of
// stripe n. It returns the entry of the next page.
func (v *View) group(list []item, n, i int) ([]item, int) {
	s := &v.stripes[n]
	from, to := s.root.span(i)
	shift := 64 - stripeBits - s.root.depth
	lo := uint64(n)<<(64-stripeBits) | uint64(from)<<shift
	hi := lo + uint64(to-from)<<shift - 1
	s.between(lo, hi, func(p page, off int) {
		if k := makeKey(v.meta.HashKey, p.client(off)); lo <= k.h && k.h <= hi {
			list = append(list, item{k, p, off})
		}
	})
	return list, to
}
