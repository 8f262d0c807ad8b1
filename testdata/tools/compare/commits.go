package main

import "time"

// firstWithCommits is the release against which the rows of the table commits are measured, and its commit.
const firstWithCommits, firstWithCommitsAt = "0.10.0", "9e48e7aa"

// plainCommits is the load with which most others are compared.
var plainCommits = counterLoad{profile: "commits", work: "commit", prefix: "node-plain-", ids: 1000, callers: 256}

func (l counterLoad) withKeys() counterLoad {
	l.profile, l.keys = l.profile+"-keys", true
	return l
}

// commitsTable compares counters that commit in the cluster with the same counters in PostgreSQL and in 0.10.0, and other
// kinds of turns with those commits.
func commitsTable() table {
	return withLongTurns(rateTable("commits", func() []rateRow {
		program := sharedCounters()
		oldProgram := shared(func(r *rig) (string, error) { return r.programAt(firstWithCommitsAt, "counters", "-tags", "v0.10") })
		ours := shared(counterSetup{system: "imroute", program: program, guests: 2}.start)
		old := shared(counterSetup{system: "release", program: oldProgram, guests: 2}.start)
		database := shared(counterSetup{system: "postgres", program: program, postgres: "-database"}.start)

		guests := counterLoad{profile: "guests", work: "commit", prefix: "guest-plain-", ids: 1000, callers: 256, fromGuests: true}
		hot := counterLoad{profile: "hot", work: "commit", prefix: "node-plain-hot-", ids: 1, callers: 64}
		sharing := counterLoad{profile: "hot", work: "commit", prefix: "node-sharing-", ids: 1, callers: 64}
		moved := counterLoad{profile: "moved", work: "commit", prefix: "node-plain-moved-", ids: 1000, callers: 256, afterMove: true}
		typed := counterLoad{profile: "typed", work: "Add", prefix: "node-typed-", ids: 1000, callers: 256}
		transfers := counterLoad{profile: "transfers", work: "Transfer", prefix: "node-typed-", ids: 1000, callers: 256, storesJob: true}

		plain := plainCommits.side(ours)
		return []rateRow{
			{"`Request` with `Commit`, 256 callers", plain, "counters in PostgreSQL", plainCommits.side(database)},
			{"plain commits", plain, firstWithCommits, plainCommits.side(old)},
			{"commits between guests", guests.side(ours), firstWithCommits, guests.side(old)},
			{"commits to one id, 64 callers", sharing.side(ours), firstWithCommits, hot.side(old)},
			{"a guest's backlog", guestBacklog(ours), firstWithCommits, guestBacklog(old)},
			{"typed methods", typed.side(ours), "plain commits", plain},
			{"commits with keys", plainCommits.withKeys().side(ours), "plain commits", plain},
			{"commits after a move", moved.side(ours), "plain commits", plain},
			{"transfers", transfers.side(ours), "plain commits", plain},
		}
	}))
}

// backlogJobEvery decides the size of a guest's backlog: it has one job for each such part of -duration.
const backlogJobEvery = 100 * time.Microsecond

// guestBacklog has a guest do the jobs that have waited for one id.
func guestBacklog(cluster func(*rig) (counterCluster, error)) side {
	profile := profilesOf("backlog")
	return func(r *rig) (result, error) {
		c, err := cluster(r)
		if err != nil {
			return result{}, err
		}
		b, err := storeBacklog(c, 1, max(1, int(*duration/backlogJobEvery)))
		if err != nil {
			return result{}, err
		}
		return b.work(c, c.guests()[:1], profile)
	}
}
