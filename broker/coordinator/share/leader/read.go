package leader

import (
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/consumerread"
	"github.com/moldau/moldau/broker/storage/responsemem"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	// scanBytes is the size of the first read.
	scanBytes = 16 << 10
	// unwantedBytesMax is the maximum size of the batches without available records that a response
	// may contain between other batches.
	unwantedBytesMax = 64 << 10
	// holeMin is the smallest run of compacted offsets that the broker archives. Consumers
	// acknowledge smaller runs as gaps, one offset at a time.
	holeMin = 256
)

// acquire acquires records from the partitions that have data. It reports whether another round
// could succeed although nothing was acquired.
func (f *fetch) acquire() (again bool) {
	records, bytes := f.MaxRecords, min(f.MaxBytes, f.Memory.Allowance())
	for i := range f.parts {
		pt := &f.parts[i]
		if pt.Code != kafka.ErrNone || pt.answer.Available == 0 || records <= 0 || bytes <= 0 {
			continue
		}
		plan := pt.answer.Plan
		plan.MaxBytes, plan.AtLeastOne = bytes, !f.got
		moved, err := f.acquireFrom(pt, plan, records)
		if err != nil {
			pt.Code = f.s.cfg.Host.ReadError(err)
		}
		if again = again || moved; pt.Extent != nil {
			f.got, bytes = true, bytes-int(pt.Extent.Len)
			records -= count(pt.Acquired)
		}
	}
	return again
}

func count(list []window.Acquired) (n int64) {
	for _, a := range list {
		n += a.Last - a.First + 1
	}
	return n
}

// scanLog reads, verifies and decrypts the batches up to the last wanted offset. It returns nil if there
// are none, or if reserve denies their memory. The caller must release the scan's extent.
func (f *fetch) scanLog(pt *part, plan seglog.ReadPlan, wanted []window.Range, reserve func(int) bool) (*scan, error) {
	var ext *logdir.Extent
	var err error
	if root := pt.answer.Remote; root != nil {
		ext = f.s.cfg.Tier.Reader().Read(root, plan)
	} else {
		ext, err = pt.p.replica.Read(plan)
	}
	if ext == nil {
		return nil, err
	}
	if !reserve(buffer.ClassSize(int(ext.Len))) {
		ext.Release()
		return nil, nil
	}
	sc := &scan{p: pt.p, reader: pt.p.newReader(ext), found: window.Found{From: plan.From}}
	if !f.set.Ordered { // an ordered group finds the delays when it decodes the keys
		sc.header = f.set.DelayHeader
	}
	defer sc.reader.close()
	if err = sc.run(wanted); err == nil && pt.answer.Aborted && len(sc.transactional) > 0 {
		err = sc.voidAborted(pt.answer.Remote != nil)
	}
	if err == nil {
		sc.noteEnd()
		sc.reader.replaceExtent(sc.positions[len(sc.positions)-1])
		err = sc.unseal()
	}
	if err == nil && !ext.Valid() {
		err = logdir.ErrOutOfRange
	}
	if err != nil {
		ext.Release()
		return nil, err
	}
	return sc, nil
}

// acquireFrom acquires records of one partition. It reports whether the lowest available offset has changed.
func (f *fetch) acquireFrom(pt *part, plan seglog.ReadPlan, records int64) (moved bool, err error) {
	switch {
	case f.set.Ordered:
		return f.acquireOrdered(pt, plan, records)
	case f.Exact && records <= fewRecords:
		return f.acquireFew(pt, plan, records)
	}
	return f.acquireStored(pt, plan, records)
}

// acquireStored reads the log without the partition's mutex, and then acquires what is still available.
func (f *fetch) acquireStored(pt *part, plan seglog.ReadPlan, records int64) (moved bool, err error) {
	sc, err := f.scanLog(pt, plan, pt.wanted, f.reserve)
	if sc == nil {
		return false, err
	}
	ext := sc.reader.ext
	moved = f.acquireFound(pt, &sc.found, records)
	if len(pt.Acquired) == 0 {
		ext.Release()
		return moved, nil
	}
	if f.set.Pacing && !f.hasRecord(pt, ext.Unsealed()) {
		ext.Release()
		f.archiveAcquired(pt)
		return true, nil
	}
	f.held += cap(ext.Unsealed())
	first := slices.IndexFunc(sc.found.Batches, func(b window.Range) bool { return b.Last >= pt.Acquired[0].First })
	last := slices.IndexFunc(sc.found.Batches, func(b window.Range) bool { return b.Last >= pt.Acquired[len(pt.Acquired)-1].Last })
	ext.Off, ext.Len = ext.Off+sc.positions[first], sc.positions[last+1]-sc.positions[first]
	kept, _ := consumerread.DropEmpty(ext.Unsealed())
	ext.Len = int64(len(f.trim(pt, kept)))
	pt.Extent = ext
	return moved, nil
}

// acquireFound locks the available records of verified batches. It reports whether the lowest available
// offset has changed.
func (f *fetch) acquireFound(pt *part, found *window.Found, records int64) (moved bool) {
	pt.p.change(f.set, func(w *window.Window, now window.Now) {
		if !f.ss.closed.Load() {
			pt.Acquired = w.Acquire(f.paced(f.demand(records), found), found, &f.set.rules, now)
			pt.p.totals.Acquired += count(pt.Acquired)
		}
		next := w.Wanted(nil, 1, &f.set.rules)
		moved = len(next) == 0 || next[0].First != found.From
	})
	if len(found.Delays) > 0 || len(pt.Acquired) == 0 {
		signal(pt.p.kick) // there may be new timers or archived records
	}
	return moved
}

// reader copies the batches of an extent into memory as they are needed. It reads each byte once.
type reader struct {
	ext  *logdir.Extent
	log  *logdir.Partition
	pool *responsemem.Pool
	buf  []byte // the start of the extent
	// expected is an estimate of the bytes that will be needed in total, or 0.
	expected int64
}

func (p *partition) newReader(ext *logdir.Extent) reader {
	return reader{ext: ext, log: p.replica.Partition(), pool: &p.s.unsent}
}

func (r *reader) close() { r.pool.Return(r.buf) }

// replaceExtent passes the first n bytes to the extent, because its file may become corrupt before
// they are sent.
func (r *reader) replaceExtent(n int64) {
	r.ext.Replace(r.buf[:n], r.pool.Return)
	r.buf = nil
}

// bytes returns n bytes from a position of the extent. They are valid until the next call.
func (r *reader) bytes(position int64, n int) ([]byte, error) {
	have, need := int64(len(r.buf)), position+int64(n)
	if need > r.ext.Len {
		return nil, r.corrupt(batch.ErrPartial)
	}
	if need > have {
		size := min(max(need, r.expected, 2*have, int64(bound.Of("share.scan-bytes", scanBytes, 64, 1024))), r.ext.Len)
		if old := r.buf; size > int64(cap(old)) {
			r.buf = append(r.pool.Borrow(int(size)), old...)
			r.pool.Return(old)
		}
		got, err := r.ext.File.ReadAt(r.buf[have:size], r.ext.Off+have)
		r.buf = r.buf[:have+int64(got)]
		if int64(len(r.buf)) < need {
			r.ext.Unread(r.ext.Off+int64(len(r.buf)), err)
			return nil, fmt.Errorf("read a batch: %w", err)
		}
	}
	return r.buf[position:need], nil
}

// expect estimates the bytes up to an offset from the extent's first batch.
func (r *reader) expect(first batch.Header, last int64) {
	batches := (last-first.BaseOffset)/(int64(first.LastOffsetDelta)+1) + 2
	r.expected = min(batches, r.ext.Len/int64(first.Size())) * int64(first.Size())
}

// header returns the header of the batch at a position.
func (r *reader) header(position int64) (batch.Header, error) {
	b, err := r.bytes(position, batch.HeaderSize)
	if err != nil {
		return batch.Header{}, err
	}
	h, err := batch.ParseHeader(b)
	if err != nil || h.LastOffsetDelta < 0 || position+int64(h.Size()) > r.ext.Len {
		return h, r.corrupt(errors.Join(err, batch.ErrPartial))
	}
	return h, nil
}

// corrupt returns the error for invalid bytes, which a concurrent truncation can also cause.
func (r *reader) corrupt(cause error) error {
	if !r.ext.Valid() {
		return logdir.ErrOutOfRange
	}
	r.ext.Suspect()
	return fmt.Errorf("%w: %w", logdir.ErrCorrupt, cause)
}

// errMalformed means that a batch is stored as its producer sent it, but has invalid records. Neither
// a retry nor a repair can change that.
var errMalformed = errors.New("the producer sent a malformed batch")

// verified returns the batch at a position, after checking its checksum.
func (r *reader) verified(position int64, h batch.Header) ([]byte, error) {
	raw, err := r.bytes(position, h.Size())
	if err != nil {
		return nil, err
	}
	if err := batch.CheckCRC(raw); err != nil {
		return nil, r.corrupt(err)
	}
	return raw, nil
}

// records visits the records of the batch at a position. If it returns errMalformed, it has visited no
// record.
func (r *reader) records(host Host, position int64, h batch.Header, visit func(*batch.Record)) error {
	raw, err := r.verified(position, h)
	if err != nil {
		return err
	}
	h, raw, err = r.log.Keys().Plain(h, raw, r.log.ID())
	if errors.Is(err, seal.ErrKey) {
		return err
	}
	if err != nil {
		return r.corrupt(err)
	}
	err = host.Records(h, raw, visit)
	if err != nil && !errors.Is(err, batch.ErrMemoryLimit) { // such a batch is valid, and its delays must apply
		return errMalformed
	}
	return err
}

// scan describes the batches from which a fetch can acquire records.
type scan struct {
	p      *partition
	reader reader
	header string // the name of the delay header, or empty

	found         window.Found
	positions     []int64 // of each batch, and of the end of the last batch
	transactional []batch.Header
}

// run verifies the batches up to the last wanted offset. A consumer would reject a corrupt batch, and the
// group would not receive its records after the repair.
func (sc *scan) run(wanted []window.Range) error {
	sc.positions = append(sc.positions, 0)
	for position, unwanted := int64(0), 0; position < sc.reader.ext.Len && len(wanted) > 0; {
		h, err := sc.reader.header(position)
		if err != nil {
			return err
		}
		if position == 0 {
			sc.reader.expect(h, wanted[len(wanted)-1].Last)
		}
		if _, err := sc.reader.verified(position, h); err != nil {
			return err
		}
		offsets := window.Range{First: h.BaseOffset, Last: h.LastOffset()}
		if n := len(sc.found.Batches); n > 0 && !seglog.Follows(sc.found.Batches[n-1].Last+1, offsets.First, offsets.Last) {
			return sc.reader.corrupt(fmt.Errorf("a batch at offset %d follows offset %d", offsets.First, sc.found.Batches[n-1].Last))
		}
		if offsets.Last < wanted[0].First {
			if unwanted += h.Size(); unwanted > unwantedBytesMax {
				return nil
			}
		} else if err := sc.inspect(position, h); err != nil {
			return err
		}
		if h.IsTransactional() && !h.IsControl() {
			sc.transactional = append(sc.transactional, h)
		}
		position += int64(h.Size())
		sc.found.Batches, sc.positions = append(sc.found.Batches, offsets), append(sc.positions, position)
		for len(wanted) > 0 && wanted[0].Last <= offsets.Last {
			wanted = wanted[1:]
		}
	}
	return nil
}

// noteEnd tells the log where the next scan will probably begin, if the scan has already read that batch's header.
func (sc *scan) noteEnd() {
	n := len(sc.found.Batches)
	end := sc.positions[n]
	next, err := batch.ParseHeader(sc.reader.buf[end:])
	if n == 0 || err != nil {
		return
	}
	if next.BaseOffset == sc.found.Batches[n-1].Last+1 {
		sc.reader.ext.StopsAt(end, next.BaseOffset)
	}
}

// unseal decrypts the scanned batches and updates their positions. It precedes the acquisition, so
// that a missing key does not use up the delivery attempts of any record.
func (sc *scan) unseal() error {
	ext, log := sc.reader.ext, sc.reader.log
	if !log.Keys().InUse() {
		return nil
	}
	if err := log.Unseal(ext); err != nil {
		return err
	}
	plain := ext.Unsealed()
	for i := 1; i < len(sc.positions); i++ {
		at := sc.positions[i-1]
		sc.positions[i] = at + batch.ClaimedSize(plain[at:])
	}
	return nil
}

// inspect finds the delayed records and the large holes of a batch. It decodes the batch only if
// there can be any.
func (sc *scan) inspect(position int64, h batch.Header) error {
	sparse := int64(h.LastOffsetDelta)+1-int64(h.Count) >= holeMin
	switch {
	case h.Count == 0:
		sc.found.Void = append(sc.found.Void, window.Range{First: h.BaseOffset, Last: h.LastOffset()})
		return nil
	case !sparse && (sc.header == "" || h.IsControl()):
		return nil
	}
	next, now := h.BaseOffset, sc.p.s.cfg.Clock.Wall()
	hole := func(end int64) {
		if end-next >= holeMin {
			sc.found.Void = append(sc.found.Void, window.Range{First: next, Last: end - 1})
		}
		next = end + 1
	}
	err := sc.reader.records(sc.p.s.cfg.Host, position, h, func(r *batch.Record) {
		hole(r.Offset)
		if due := sc.dueOf(r); due > now {
			sc.found.Delays = append(sc.found.Delays, window.Delay{Offset: r.Offset, DueMs: due})
		}
	})
	if errors.Is(err, errMalformed) { // consumers receive the batch, as they do without a delay header
		sc.reportInvalidDelay(h.BaseOffset)
		return nil
	}
	sc.p.reportUnreadable(err)
	hole(h.NextOffset())
	return err
}

// dueOf returns the delivery time in a record's last delay header, or 0.
func (sc *scan) dueOf(r *batch.Record) int64 {
	value := lastHeader(r, sc.header)
	if value == nil {
		return 0
	}
	due, ok := window.ParseDue(value, r.Timestamp)
	if !ok {
		sc.reportInvalidDelay(r.Offset)
	}
	return due
}

// reportInvalidDelay logs the partition's first record whose delay cannot be read.
func (sc *scan) reportInvalidDelay(offset int64) {
	sc.p.mu.Lock()
	reported := sc.p.badDelay
	sc.p.badDelay = true
	sc.p.mu.Unlock()
	if !reported {
		sc.p.s.cfg.Events.Emit(InvalidDelay{sc.p.place(), offset, sc.header})
	}
}

// voidAborted excludes the batches of aborted transactions. Share consumers do not filter them.
func (sc *scan) voidAborted(remote bool) (err error) {
	aborted := sc.reader.ext.Aborted()
	if !remote {
		aborted, err = sc.p.replica.Partition().AbortedTransactions(sc.found.From, sc.found.Batches[len(sc.found.Batches)-1].Last+1)
	}
	for _, h := range sc.transactional {
		if slices.ContainsFunc(aborted, func(t seglog.AbortedTxn) bool {
			return t.ProducerID == h.ProducerID && t.FirstOffset <= h.BaseOffset && h.BaseOffset < t.LastOffset
		}) {
			sc.found.Void = append(sc.found.Void, window.Range{First: h.BaseOffset, Last: h.LastOffset()})
		}
	}
	return err
}
