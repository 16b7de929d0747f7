package s3

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/internal/concurrent"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

const (
	// objectsMax is the maximum number of open objects per partition.
	objectsMax = 1000
	// nameBytesMax is the stores' limit for the size of an object name.
	nameBytesMax = 1024
	// partsMax is S3's limit for the number of parts of an upload.
	partsMax = 10_000
	// requestsMax is the number of partitions that a task writes at a time, and of the objects that a partition
	// completes at a time.
	requestsMax = 16
)

type sink struct {
	*sdk.Task
	vendor              vendor
	to                  blob.Writer
	release             func()
	partitioner         *partitioner
	format              *format
	names               template // nil for Confluent's object names
	flushSize, partSize int64
	rotateEvery         time.Duration

	mu         sync.Mutex // guards the maps during Put and Flush
	partitions map[sdk.TopicPartition]*partitionState
	completed  map[sdk.TopicPartition]completion
	completing map[string]string // the origin of each object that is being completed, by name
}

// partitionState holds the offsets and open objects of a topic partition.
type partitionState struct {
	from    sdk.TopicPartition
	next    int64 // next expected offset
	safe    int64 // all records before this offset are stored
	records int64 // number of records in the open objects
	first   time.Time
	since   time.Time          // wall-clock time
	objects map[string]*object // the open objects, keyed by directory
	order   []string
	sealed  []span // in the order of their offsets
}

func newSink(ctx context.Context, t *sdk.Task, v vendor) (*sink, error) {
	to, release, err := v.open(ctx, t)
	if err != nil {
		return nil, err
	}
	f, err := newPartitioner(t)
	s := &sink{Task: t, vendor: v, to: to, release: release, partitioner: f, format: newFormat(t.Config, v), partitions: map[sdk.TopicPartition]*partitionState{}}
	s.completed, s.completing = map[sdk.TopicPartition]completion{}, map[string]string{}
	s.flushSize, s.partSize = t.Config.Number("flush.size"), t.Config.Number(v.partSizeKey)
	s.rotateEvery = t.Config.Millis("rotate.interval.ms")
	if err == nil && isAivens(t.Config) {
		s.names, err = aivenTemplate(t.Config, s.format.extension)
	}
	return s, err
}

// PutsMax implements sdk.Concurrent.
func (s *sink) PutsMax() int { return requestsMax }

func (s *sink) Put(ctx context.Context, records []sdk.Record) error {
	var p *partitionState
	for i := range records {
		if p == nil || p.from != records[i].From {
			p = s.partitionOf(&records[i])
		}
		err := s.put(ctx, p, &records[i])
		endsRun := i == len(records)-1 || records[i+1].From != p.from
		if err == nil && (endsRun || s.hasBacklog(p)) {
			err = s.store(ctx, p)
		}
		if err != nil {
			return sdk.Partly(i, err)
		}
	}
	return nil
}

func (s *sink) partitionOf(r *sdk.Record) *partitionState {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.partitions[r.From] == nil {
		s.partitions[r.From] = &partitionState{from: r.From, next: r.Offset, safe: r.Offset,
			objects: map[string]*object{}}
	}
	return s.partitions[r.From]
}

func (s *sink) put(ctx context.Context, p *partitionState, r *sdk.Record) error {
	if r.Offset < p.next { // an earlier attempt accepted the record, but failed to upload
		return s.store(ctx, p)
	}
	directory, err := s.directory(r)
	if s.startsObject(p, r, directory) {
		p.seal()
	}
	var o *object
	if err == nil && directory != "" {
		o, err = s.add(p, directory, r)
	}
	if err != nil {
		if err := s.Reject(ctx, *r, err); err != nil {
			return err
		}
	} else if o == nil {
		s.Skip(*r, "behavior.on.null.values=ignore")
	}
	p.next = r.Offset + 1
	if p.records >= s.flushSize {
		p.seal()
	}
	if o == nil {
		return nil
	}
	return o.part(ctx)
}

// startsObject reports whether the open objects of a partition must be completed before a record.
func (s *sink) startsObject(p *partitionState, r *sdk.Record, directory string) bool {
	if s.rotateEvery > 0 && p.records > 0 && r.Time.Sub(p.first) >= s.rotateEvery {
		return true
	}
	if o := p.objects[directory]; o != nil {
		return !o.accepts(r.Value.Schema) || o.parts >= partsMax-1
	}
	return directory != "" && len(p.objects) >= objectsMax
}

// directory returns the directory of a record, or "" if the record is skipped.
func (s *sink) directory(r *sdk.Record) (string, error) {
	if r.Value.Value == nil && (s.format.line == nil || s.Config.Given("behavior.on.null.values")) {
		if s.Config.Lower("behavior.on.null.values") == "ignore" {
			return "", nil
		}
		return "", errors.New("the record has no value: set behavior.on.null.values=ignore to skip it")
	}
	if s.names != nil { // records share an object if their names differ only in the offset
		return s.names.name(r, 0, s.Now().In(s.partitioner.zone)), nil
	}
	return s.partitioner.of(r)
}

// escapeFinalDots percent-encodes the last dot of each path segment that ends with one, as Hive's readers
// expect it. The segments "." and ".." stay, so that the store's check rejects them.
func escapeFinalDots(name string) string {
	segments := strings.Split(name, "/")
	for i, segment := range segments {
		rest, found := strings.CutSuffix(segment, ".")
		if found && rest != "" && rest != "." {
			segments[i] = rest + "%2E"
		}
	}
	return strings.Join(segments, "/")
}

// add writes a record to the in-memory buffer of its object.
func (s *sink) add(p *partitionState, directory string, r *sdk.Record) (*object, error) {
	o := p.objects[directory]
	if o == nil {
		d := s.Config.Text("file.delim")
		name := fmt.Sprintf("%s/%s/%s/%s%s%d%s%0*d%s", s.Config.Text("topics.dir"), r.Topic, directory, r.Topic, d, r.From.Partition, d, int(s.Config.Number("filename.offset.zero.pad.width")), r.Offset, s.format.extension)
		if s.names != nil {
			name = s.names.name(r, r.Offset, s.Now().In(s.partitioner.zone))
		}
		if s.vendor.dropsDots {
			name = escapeFinalDots(name)
		}
		if len(name) > nameBytesMax || !utf8.ValidString(name) {
			return nil, fmt.Errorf("the object name %.100q… must be valid UTF-8 of at most %d bytes", name, nameBytesMax)
		}
		if err := s.to.CheckKey(name); err != nil {
			return nil, err
		}
		o = &object{sink: s, name: name, origin: originOf(r), schema: r.Value.Schema}
		var err error
		if o.encoder, err = s.format.open(&o.buffer, name, r.Value.Schema); err != nil {
			return nil, err
		}
	}
	value := r.Value
	if s.format.line != nil {
		line, err := s.format.line(r)
		if err != nil {
			return nil, err
		}
		value = sdk.Data{Value: line}
	}
	if err := o.encoder.add(value); err != nil {
		return nil, err
	}
	if p.objects[directory] == nil {
		p.objects[directory], p.order = o, append(p.order, directory)
	}
	if p.records == 0 {
		p.first, p.since = r.Time, s.Now()
	}
	p.records++
	return o, nil
}

// Flush returns the offsets up to which records are stored. It completes objects only if scheduled
// rotation is due.
func (s *sink) Flush(ctx context.Context) (map[sdk.TopicPartition]int64, error) {
	out := map[sdk.TopicPartition]int64{}
	every := s.Config.Millis("rotate.schedule.interval.ms")
	var due []*partitionState
	for _, p := range s.partitions { //det:ok the entries are independent
		if every > 0 && s.Now().Sub(p.since) >= every {
			p.seal()
		}
		if len(p.sealed) > 0 {
			due = append(due, p)
		}
	}
	if err := concurrent.Worst(concurrent.Each(len(due), requestsMax,
		func(i int) error { return s.store(ctx, due[i]) })); err != nil {
		return nil, err
	}
	for at, p := range s.partitions { //det:ok the entries are independent
		if p.records == 0 {
			p.safe = p.next // skipped records, such as tombstones
		}
		out[at] = p.safe
	}
	return out, nil
}

// Drain implements sdk.Drainer. The following Flush completes the objects.
func (s *sink) Drain(context.Context) error {
	for _, p := range s.partitions { //det:ok the entries are independent
		p.seal()
	}
	return nil
}

// ClosePartitions discards the open objects of partitions that were assigned to other tasks.
func (s *sink) ClosePartitions(partitions []sdk.TopicPartition) {
	ctx, cancel := context.WithTimeout(context.Background(), abortTimeout)
	defer cancel()
	for _, at := range partitions {
		if p := s.partitions[at]; p != nil {
			p.seal()
			for _, o := range p.unstored() {
				o.abort(ctx)
			}
		}
		delete(s.partitions, at)
		delete(s.completed, at)
	}
}

// Close discards all open objects.
func (s *sink) Close() error {
	s.ClosePartitions(slices.Collect(maps.Keys(s.partitions))) //det:ok the partitions are independent
	s.release()
	return nil
}
