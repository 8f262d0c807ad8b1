package postgres

import (
	"cmp"
	"context"
	"math"

	"github.com/jackc/pgx/v5"

	"imroute/node/internal/store"
)

// noteTable has each history.Note. Those of streamed messages live for a moment only, so the table is
// vacuumed early.
const noteTable = `
create table imroute.note (
	conversation text collate "C" not null,  -- the shelf: a conversation, tenant/user, or empty
	key          bytea not null,
	value        bytea,
	size         int not null,               -- counts in imroute.usage
	at           bigint not null,            -- the change that is deleted with the note; 0: none
	place        bigint not null,
	primary key (conversation, key)
) with (autovacuum_vacuum_scale_factor = 0.01)`

// notesIn selects the notes in the ranges of noteRanges.args, each with the number of its range.
const notesIn = `
	from unnest($1::text[], $2::bytea[], $3::bytea[], $4::bigint[]) with ordinality as wanted (shelf, low, high, most, n)
	cross join lateral (select ctid as tuple, * from imroute.note
		where conversation = shelf and key >= low and key < high order by key limit most) as found`

const selectNotes = "select n, key, value, size, at, place " + notesIn + " order by n, key"

// deleteFound deletes the notes of a query named doomed, and their changes.
var deleteFound = `
	cleared as (
		delete from imroute.note where ctid = any(array(select tuple from doomed)) returning conversation, size, at
	), ` + addUsage("select "+tenantOf+", -sum(size), 0 from cleared where size > 0 group by 1") + `, dropped as (
		delete from imroute.change where at = any(array(select at from cleared where at > 0)) returning at
	)`

// clearNotes deletes the notes in some ranges, and returns their changes.
var clearNotes = "with doomed as (select tuple " + notesIn + "), " + deleteFound + " select at from dropped"

// trimNotes deletes $5 of them, if there are that many.
var trimNotes = "with few as (select tuple " + notesIn + ` limit $5),
	doomed as (select tuple from few where (select count(*) = $5 from few)), ` + deleteFound + " select at from cleared"

var insertNotes = `
	with written as (
		insert into imroute.note
		select * from unnest($1::text[], $2::bytea[], $3::bytea[], $4::int[], $5::bigint[], $6::bigint[]) returning conversation, size
	), ` + addUsage("select "+tenantOf+", sum(size), 0 from written where size > 0 group by 1") + " select"

// noteRanges collects the arguments of notesIn.
type noteRanges struct {
	shelves  []string
	from, to [][]byte
	most     []int64
}

func (r *noteRanges) add(shelf string, from, to []byte, most int) {
	r.shelves, r.most = append(r.shelves, shelf), append(r.most, cmp.Or(int64(most), math.MaxInt64))
	r.from, r.to = append(r.from, append([]byte{}, from...)), append(r.to, to) // nil would be null
}

func (r *noteRanges) args() []any { return []any{r.shelves, r.from, r.to, r.most} }

func rangesOf(set map[store.ShelfRange[string]]bool) *noteRanges {
	r := &noteRanges{}
	for in := range set {
		r.add(in.Shelf, []byte(in.From), []byte(in.To), 0)
	}
	return r
}

// foundNote is a row of selectNotes.
type foundNote struct {
	Range int // from 1 on
	store.Note
}

// notes answers a history.NotesQuery. It goes by the version that the last read has seen, so a reply
// is completed without a further query while the tables have no notes.
func (s *Store) notes(ctx context.Context, q *store.NotesQuery, known store.At) (r store.Reply, err error) {
	r.Notes = make([][]store.Note, len(q.Ranges))
	if seen := s.seen.Load(); seen == nil || seen.last < known || known == 0 && seen.version < version5 {
		if _, err := s.snapshot(ctx, func(*pgx.Batch) {}); err != nil {
			return r, err
		}
	}
	if seen := s.seen.Load(); seen.version < version5 {
		r.At = seen.last
		return r, nil
	}
	r.At, err = s.snapshot(ctx, func(b *pgx.Batch) { queryNotes(b, q.Ranges, r.Notes) })
	return r, err
}

// queryNotes adds the query that fills found with the notes of each range.
func queryNotes(b *pgx.Batch, wanted []store.NoteRange, found [][]store.Note) {
	var ranges noteRanges
	for _, in := range wanted {
		ranges.add(store.KeyOfShelf(in.Shelf, conversation, who), in.Keys.From, in.Keys.To, in.Most)
	}
	b.Queue(selectNotes, ranges.args()...).Query(each(func(n *foundNote) { found[n.Range-1] = append(found[n.Range-1], n.Note) }))
}

// loadNotes adds the query for the notes that the Draft wants.
func (b *batch) loadNotes(q *pgx.Batch) {
	if len(b.Wanted) > 0 {
		ranges := rangesOf(b.Wanted)
		q.Queue(selectNotes, ranges.args()...).Query(each(func(n *foundNote) { b.Found(ranges.shelves[n.Range-1], n.Note) }))
	}
}

// writeNotes adds the statements that delete and write what the Draft says.
func (b *batch) writeNotes(q *pgx.Batch) {
	if b.Version < version5 {
		return
	}
	if len(b.Cleared) > 0 {
		q.Queue(clearNotes, rangesOf(b.Cleared).args()...).Query(into(&b.dropped, pgx.RowTo[store.At]))
	}
	var shelves []string
	var keys, values [][]byte
	var sizes, ats, places []int64
	for n := range b.Written() {
		shelves, keys, values = append(shelves, n.Shelf), append(keys, n.Key), append(values, n.Value)
		sizes, ats, places = append(sizes, int64(n.Size)), append(ats, num(n.At)), append(places, num(n.Place))
	}
	if len(shelves) > 0 {
		q.Queue(insertNotes, shelves, keys, values, sizes, ats, places)
	}
}
