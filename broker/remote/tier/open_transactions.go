package tier

import (
	"maps"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// Each data object lists the transactions that have records in the store, but no marker up to the
// object's end. The list continues that of the previous object, and does not depend on the uploading
// replica's log. It has no outcomes, which are in the indexes.

// openList caches the list of one data object.
type openList struct {
	object string
	open   map[int64]ending // by producer ID
}

// listedAfter returns the transactions that the last of some objects lists. A missing or corrupt object
// lists none, because uploads must continue without it.
func (j *job) listedAfter(refs []format.Ref) (*endings, error) {
	open, err := j.loadList(refs)
	if err != nil && !remote.Damaged(err) {
		return nil, err
	}
	e := &endings{open: map[int64]ending{}}
	maps.Copy(e.open, open)
	maps.DeleteFunc(e.open, func(_ int64, t ending) bool { return t.last < refs[0].Start })
	return e, nil
}

func (j *job) loadList(refs []format.Ref) (map[int64]ending, error) {
	if len(refs) == 0 {
		return nil, nil
	}
	last := &refs[len(refs)-1]
	if last.IsPage() {
		page, err := j.s.catalog.Page(j.state.Root, last)
		if err != nil {
			return nil, err
		}
		return j.loadList(page.Refs)
	}
	if j.p.listed.object == last.Name {
		return j.p.listed.open, nil
	}
	producers, err := j.s.catalog.Producers(j.state.Root, last)
	if err != nil {
		return nil, err
	}
	open := map[int64]ending{}
	for _, e := range producers {
		if e.FirstTxnOffset >= 0 {
			open[e.ProducerID] = ending{producer: batch.Producer{ID: e.ProducerID, Epoch: e.Epoch}, last: e.FirstTxnOffset, abortedAt: -1}
		}
	}
	j.p.listed = openList{object: last.Name, open: open}
	return open, nil
}

// listIn returns the producer state for an object, with the open transactions of e. It modifies producers.
func (e *endings) listIn(producers []seglog.ProducerEntry) []seglog.ProducerEntry {
	for i := range producers {
		producers[i].FirstTxnOffset = -1
	}
	for _, t := range e.before(math.MaxInt64) {
		i := slices.IndexFunc(producers, func(p seglog.ProducerEntry) bool { return p.ProducerID == t.producer.ID })
		if i < 0 { // the producer has expired
			i = len(producers)
			producers = append(producers, seglog.ProducerEntry{
				ProducerID: t.producer.ID, Epoch: t.producer.Epoch, LastSequence: -1, LastOffset: -1, Timestamp: -1, CoordinatorEpoch: -1,
			})
		}
		producers[i].FirstTxnOffset = t.last
	}
	return producers
}

// checkMarkers writes the markers that the objects need and that the leader's log does not have. Its
// cleaner may have removed a whole transaction, of which an earlier leader has uploaded records.
func (j *job) checkMarkers() error {
	m, err := j.s.catalog.Manifest(j.state.Root)
	if remote.Damaged(err) { // the other work of the job reports that
		return nil
	}
	if err != nil {
		return err
	}
	listed, err := j.listedAfter(m.Refs)
	if err != nil {
		return err
	}
	missing, err := j.missingInLog(listed.before(math.MaxInt64))
	if err != nil || len(missing) == 0 {
		return err
	}
	return j.restoreMarkers()
}
