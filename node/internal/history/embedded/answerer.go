package embedded

import "imroute/node/internal/history"

// Ask answers a query. A state that lags behind known returns history.ErrBehind.
func (s *State) Ask(q history.Query, known history.At) (history.Reply, error) {
	if last := s.Last(); last < known {
		return history.Reply{At: last}, history.ErrBehind
	}
	return history.AskOf(answerer{s}, q)
}

// answerer implements history.Answerer.
type answerer struct{ s *State }

// begin starts a reply. Rows may change while it is made, so it leaves out later changes.
func (a answerer) begin() history.Reply { return history.Reply{At: a.s.Last()} }

func (a answerer) Sync(q history.SyncQuery) (r history.Reply, err error) {
	r = a.begin()
	if r.Void, err = a.s.skipped(q.Since); err == nil {
		err = a.s.catchUp(&q, &r)
	}
	return r, err
}

func (a answerer) Past(q history.PastQuery) (history.Reply, error) {
	r := a.begin()
	err := a.s.past(&q, &r)
	return r, err
}

func (a answerer) List(q history.ListQuery) (history.Reply, error) {
	r := a.begin()
	err := a.s.list(&q, &r)
	return r, err
}

func (a answerer) Page(q history.PageQuery) (history.Reply, error) {
	r := a.begin()
	m, err := a.s.addHead(q.Tenant, q.User, q.With, &r)
	if err == nil && m != nil {
		stretch := q.Stretch()
		stretch.After = max(stretch.After, m.Joined)
		err = a.s.page(q, stretch, false, &r)
	}
	return r, err
}

func (a answerer) Refs(q history.RefsQuery) (history.Reply, error) {
	r := a.begin()
	m, err := a.s.addHead(q.Tenant, q.User, q.With, &r)
	if err == nil && m != nil && q.Seq > m.Joined {
		err = a.s.refs(&q, &r)
	}
	return r, err
}

func (a answerer) Former(q history.FormerQuery) (history.Reply, error) {
	r := a.begin()
	_, err := a.s.addHead(q.Tenant, q.User, q.With, &r)
	if err == nil {
		err = a.s.page(history.PageQuery(q), q.Stretch(), false, &r)
	}
	return r, err
}

func (a answerer) Own(q history.OwnQuery) (history.Reply, error) {
	r, page := a.begin(), history.PageQuery(q)
	_, err := a.s.addHead(q.Tenant, q.User, q.With, &r)
	if err == nil {
		err = a.s.page(page, page.Stretch(), true, &r)
	}
	return r, err
}

func (a answerer) Written(q history.WrittenQuery) (r history.Reply, err error) {
	r = a.begin()
	r.Members, err = a.s.names(rowWritten, hashOfUser(q.Tenant, q.User), 0)
	return r, err
}

func (a answerer) Tops(q history.TopsQuery) (r history.Reply, err error) {
	r = a.begin()
	r.Heads, err = a.s.tops(&q)
	return r, err
}

func (a answerer) Members(q history.MembersQuery) (r history.Reply, err error) {
	r = a.begin()
	r.Members, err = a.s.names(rowMember, conversation(q.Tenant, "", q.Group), q.Most)
	return r, err
}

func (a answerer) Feed(q history.FeedQuery) (history.Reply, error) {
	r := a.begin()
	err := a.s.feed(&q, &r)
	return r, err
}

func (a answerer) Rules(history.RulesQuery) (r history.Reply, err error) {
	r = a.begin()
	r.Life = a.s.now().life.From
	r.Changes, err = a.s.allRules()
	return r, err
}

func (a answerer) Usage(history.UsageQuery) (r history.Reply, err error) {
	r = a.begin()
	r.Usage, err = a.s.allUsage()
	return r, err
}
