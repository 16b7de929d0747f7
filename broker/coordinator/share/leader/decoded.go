package leader

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock"
)

const (
	// decodedBytesDefault is the size of the cache of decoded batches if Config.RecordBytes is 0.
	decodedBytesDefault = 32 << 20
	// decodedShare is the ratio of Config.RecordBytes to the size of that cache.
	decodedShare = 4
	// decodedLife is how long a batch stays in the cache. It limits the time for which a group receives
	// records that compaction has removed, or whose encryption key is gone.
	decodedLife = 5 * time.Second
	// decodedBatchBytes and decodedRecordBytes estimate the memory of a decoded and of a window.Record.
	decodedBatchBytes, decodedRecordBytes = 256, 48
)

// errNoMemory means that the memory for responses cannot hold a batch now.
var errNoMemory = errors.New("no memory for a decoded batch")

// view holds the settings on which the result of decoding a batch depends.
type view struct {
	ordered, readCommitted bool
	keyHeader, delayHeader string
}

func (set *settings) view() view {
	return view{set.Ordered, set.ReadCommitted, set.OrderHeader, set.DelayHeader}
}

// decoded is a batch whose records can be sent one at a time. It is immutable.
type decoded struct {
	window.Batch
	header batch.Header
	// body holds the decrypted and decompressed records, or the whole batch if it is malformed.
	body    []byte
	largest int // the size of the largest record
	delays  []window.Delay

	p       *partition
	view    view
	expires clock.Mono
}

func (d *decoded) size() int { return decodedSize(d.body, len(d.Records)) }

func decodedSize(body []byte, records int) int {
	return decodedBatchBytes + len(body) + records*decodedRecordBytes
}

// decode returns the decoded form of a verified and decrypted batch. reserve must grant the memory first.
func (f *fetch) decode(p *partition, h batch.Header, raw []byte, reserve func(bytes int) bool) (*decoded, error) {
	d := &decoded{header: h, p: p, view: f.set.view()}
	d.Range = window.Range{First: h.BaseOffset, Last: h.LastOffset()}
	if cached := f.cached(p, h); cached != nil {
		return cached, reserved(reserve, cached.size())
	}
	err := f.s.cfg.Host.Body(h, raw, func(body []byte) error {
		if err := reserved(reserve, decodedSize(body, int(h.Count))); err != nil {
			return err
		}
		d.body = slices.Clone(body)
		return nil
	})
	switch {
	case errors.Is(err, errNoMemory), errors.Is(err, batch.ErrMemoryLimit):
		return nil, err
	case err != nil:
		d.Malformed, d.body = true, slices.Clone(raw)
		return d, reserved(reserve, d.size())
	}
	d.index()
	if len(d.Records) > 1 {
		f.s.decoded.put(d)
	}
	return d, nil
}

// cached returns the decoded form of a batch, or nil. Compaction may have changed the batch at its offsets.
func (f *fetch) cached(p *partition, h batch.Header) *decoded {
	if d := f.s.decoded.get(p, f.set.view(), h.BaseOffset); d != nil && d.header == h {
		return d
	}
	return nil
}

func reserved(reserve func(bytes int) bool, bytes int) error {
	if !reserve(bytes) {
		return errNoMemory
	}
	return nil
}

// index lists the records of a valid body.
func (d *decoded) index() {
	d.Records = make([]window.Record, 0, d.header.Count)
	delays := scan{p: d.p, header: d.view.delayHeader}
	position := 0
	for it := batch.Records(d.header, d.body); ; {
		r, ok, _ := it.Next() // Host.Body has checked the records
		if !ok {
			return
		}
		record := window.Record{Offset: r.Offset, Key: r.Key, Position: int32(position), Size: int32(r.Size)}
		if key := lastHeader(&r, d.view.keyHeader); key != nil {
			record.Key = key
		}
		record.DueMs = delays.dueOf(&r)
		if record.DueMs != 0 && !d.view.ordered {
			d.delays = append(d.delays, window.Delay{Offset: r.Offset, DueMs: record.DueMs})
		}
		d.largest = max(d.largest, r.Size)
		d.Records = append(d.Records, record)
		position += r.Size
	}
}

// lastHeader returns the value of a record's last header with a name. It is nil if the name is empty.
func lastHeader(r *batch.Record, name string) (value []byte) {
	for it := r.Headers(); name != ""; {
		h, ok := it.Next()
		if !ok {
			break
		}
		if string(h.Key) == name {
			value = h.Value
		}
	}
	return value
}

// reportUnreadable logs a batch that is too large for this node to decompress.
func (p *partition) reportUnreadable(err error) {
	if errors.Is(err, batch.ErrMemoryLimit) {
		p.s.cfg.Events.Emit(shard.ReadFailed{Topic: p.replica.Topic, Partition: p.replica.ID.Partition, Err: err})
	}
}

// decodedCache holds the batches that the share partitions of a broker have decoded recently, so that a
// consumer of single records does not cause a batch to be decoded for each of them. It exceeds its limit
// only if it holds a single batch.
type decodedCache struct {
	clock clock.Clock
	limit int

	mu    sync.Mutex
	bytes int
	queue []*decoded // by age
}

// get returns the batch that contains an offset, or nil.
func (c *decodedCache) get(p *partition, v view, offset int64) *decoded {
	now := c.clock.Mono()
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := p.decodedFrom(offset); i < len(p.decoded) {
		if d := p.decoded[i]; d.First <= offset && d.view == v && now < d.expires {
			return d
		}
	}
	return nil
}

// put adds a batch, which replaces those that it overlaps.
func (c *decodedCache) put(d *decoded) {
	d.expires = c.clock.Mono().Add(decodedLife)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.evictWhile(func(*decoded) bool { return c.bytes+d.size() > c.limit })
	p := d.p
	from := p.decodedFrom(d.First)
	to := from
	for to < len(p.decoded) && p.decoded[to].First <= d.Last {
		to++
	}
	p.decoded = slices.Replace(p.decoded, from, to, d)
	c.queue = append(c.queue, d)
	c.bytes += d.size()
}

// trim removes the batches that have expired.
func (c *decodedCache) trim(now clock.Mono) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.evictWhile(func(oldest *decoded) bool { return oldest.expires <= now })
}

// clear removes all batches.
func (c *decodedCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.evictWhile(func(*decoded) bool { return true })
}

func (c *decodedCache) evictWhile(evicts func(oldest *decoded) bool) {
	for len(c.queue) > 0 && evicts(c.queue[0]) {
		d, p := c.queue[0], c.queue[0].p
		c.queue[0], c.queue = nil, c.queue[1:]
		c.bytes -= d.size()
		if i := p.decodedFrom(d.First); i < len(p.decoded) && p.decoded[i] == d {
			p.decoded = slices.Delete(p.decoded, i, i+1)
		}
	}
}

// decodedFrom returns the index of the first cached batch that ends at or after an offset.
func (p *partition) decodedFrom(offset int64) int {
	i, _ := slices.BinarySearchFunc(p.decoded, offset, func(d *decoded, offset int64) int {
		return cmp.Compare(d.Last, offset)
	})
	return i
}
