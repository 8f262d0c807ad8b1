package store

func (q FeedQuery) wants(c *Change) bool {
	return kinds[c.Kind].InFeed != "" && !c.Withheld && (q.AllTenants || c.Tenant == q.Tenant)
}

// UpToLimit drops the changes that Fill would not reach, so that nobody looks up their data.
func (q FeedQuery) UpToLimit(some []Change) []Change {
	wanted := 0
	for i := range some {
		if !q.wants(&some[i]) {
			continue
		}
		if wanted++; wanted >= q.Limit {
			return some[:i+1]
		}
	}
	return some
}

// Fill makes r the reply to q. some are the changes that follow both q.Since and expired,
// as Reading.Feed returns them. last is the last change of the store, and every change up to expired
// has been deleted for its age.
func (q FeedQuery) Fill(r *Reply, some []Change, expired, last At) {
	r.At = last
	if q.Since > 0 && q.Since < expired {
		r.Expired = expired
		return
	}
	size := 0
	for i := range some {
		c := &some[i]
		r.At = c.At
		if !q.wants(c) {
			continue
		}
		r.Changes = append(r.Changes, *c)
		size += Weight(c)
		if len(r.Changes) >= q.Limit || size >= MaxReply {
			break
		}
	}
	r.More = r.At < last
}
