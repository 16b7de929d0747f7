package leader

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// jobs is the partition that the group "g" consumes.
var jobs = kafka.TopicPartition{Topic: kafka.UUID{0: 1}}

// world is broker 1 with a Service and an in-memory log of jobs. It implements Host and event.Sink.
// Its Send method simulates broker 2, which has the share coordinator and all other topics.
type world struct {
	t       *testing.T
	s       *Service
	fsys    *memfs.FS
	manager *shard.Manager
	offset  int64 // of the next metadata record

	mu          sync.Mutex
	coordinator *state.Machine
	offline     bool  // broker 2 does not respond
	reportedEnd int64 // the log end offset of jobs in responses, or -1 for an error
	events      []event.Event
	letters     []string // the records that broker 2 has received

	batchBytesMax int // of broker 2, or 0
}

// run runs a test in virtual time. The group starts at the earliest offset, unless its properties
// override that. Pacing and the default dead-letter topic are disabled.
func run(t *testing.T, properties config.Map, test func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		clk, stop := sysclock.New(), make(chan struct{})
		fsys := memfs.New()
		dir := openDir(t, fsys, clk)
		w := &world{t: t, fsys: fsys, coordinator: state.New()}
		w.manager = shard.NewManager(shard.Config{
			NodeID: 1, Shards: 1, Clock: clk, Events: event.Discard{}, Dirs: []*logdir.Dir{dir}, Stall: time.Minute,
			Topic: func(*metaimage.Image, string) shard.TopicConfig {
				return shard.TopicConfig{Replica: replica.Config{Log: seglog.DefaultConfig(), MinISR: 1}, Options: logdir.Options{IndexBytes: 1 << 10}}
			},
			Directory: func(kafka.UUID) *logdir.Dir { return dir }, BrokerEpoch: func() int64 { return 0 }, Fetcher: noPeers{}, ISRs: noPeers{},
		}, "c")
		w.s = New(Config{
			Settings: &config.Broker{NodeID: 1, Static: config.Map{"group.share.max.share.sessions": "3"}},
			Clock:    clk, Events: w, Manager: w.manager, Host: w, Stop: stop, CatchUp: func() bool { return true },
			Layers: func(img *metaimage.Image, topic string) config.Layers {
				return config.Layers{Topic: img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic})}
			},
		})
		defer func() {
			close(stop)
			w.s.Close()
			w.manager.Close()
			w.check(dir.Close(true, 1))
			if lent, _ := w.s.unsent.Size(); lent != 0 {
				t.Errorf("%d bytes of response memory were not returned", lent)
			}
		}()
		w.apply(&metarecord.FeatureLevel{Name: metaimage.FeatureShareVersion, FeatureLevel: 2})
		w.createTopic("jobs", 1)
		w.createTopic(state.TopicName, 2)
		w.configure(metaimage.ResourceGroup, "g", config.Map{"share.auto.offset.reset": "earliest"})
		w.configure(metaimage.ResourceBroker, "", config.Map{
			"moldau.share.dead.letters.enable": "false", "moldau.group.share.pacing.enable": "false",
		})
		w.configure(metaimage.ResourceGroup, "g", properties)
		w.coordinator.SetMaxMessageBytes(1 << 20)
		w.coordinate(kmsg.InitializeShareGroupState, state.Snapshot{StateEpoch: 1, Start: state.None})
		test(w)
	})
}

func openDir(t *testing.T, fsys *memfs.FS, clk *sysclock.Clock) *logdir.Dir {
	if err := fsys.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	dir, err := logdir.Open(logdir.Config{FS: fsys, Clock: clk, Path: "d", Events: event.Discard{}})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

type noPeers struct{}

func (noPeers) Moved(int32, []shard.Move) {}
func (noPeers) Propose([]shard.Proposed)  {}

// anyTopic is the share coordinator's view of the cluster.
type anyTopic struct{ coord.Cluster }

func (anyTopic) Name(kafka.UUID) (string, bool) { return "jobs", true }
func (anyTopic) Partitions(string) int          { return 1 }

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) apply(records ...metarecord.Record) {
	w.t.Helper()
	img, _, err := w.manager.Image().Apply(records, w.offset, 1)
	w.check(err)
	w.offset += int64(len(records))
	w.manager.Apply(img)
}

// createTopic creates a topic with one partition and one replica.
func (w *world) createTopic(name string, leader int32) {
	id, p := kafka.UUID{0: byte(w.offset)}, metarecord.NewPartition()
	p.TopicID, p.PartitionID, p.Leader, p.LeaderEpoch, p.PartitionEpoch = id, 0, leader, 0, 0
	p.Replicas, p.ISR, p.Directories = []int32{leader}, []int32{leader}, []kafka.UUID{{1, byte(leader)}}
	w.apply(&metarecord.Topic{Name: name, TopicID: id}, p)
}

func (w *world) configure(kind metaimage.ResourceType, name string, properties config.Map) {
	for property, value := range properties {
		w.apply(&metarecord.Config{ResourceType: int8(kind), ResourceName: name, Name: property, Value: &value})
	}
}

// elect starts a new leader epoch of jobs.
func (w *world) elect(leader int32) {
	change := metarecord.NewPartitionChange()
	change.TopicID, change.PartitionID, change.Leader = jobs.Topic, 0, leader
	w.apply(change)
}

// pass advances the virtual time and waits until all goroutines are idle.
func (w *world) pass(d time.Duration) {
	w.s.cfg.Clock.Sleep(d, nil)
	synctest.Wait()
}

func (w *world) setOffline(offline bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.offline = offline
}

// coordinate performs an operation on the state of jobs, as another broker would.
func (w *world) coordinate(verb kmsg.Key, s state.Snapshot) state.Result {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.perform(state.Op{Verb: verb, Key: state.Key{Group: "g", TopicPartition: jobs}, Snapshot: s})
}

func (w *world) perform(op state.Op) state.Result {
	return w.coordinator.Handle(coord.Times{}, anyTopic{}, coord.Request{Body: &state.Call{Op: op}}).Replies[0].Response.(*state.Reply).Result
}

func (w *world) wantStoredStart(want int64) {
	w.t.Helper()
	if got := w.coordinate(kmsg.ReadShareGroupStateSummary, state.Snapshot{}).Start; got != want {
		w.t.Errorf("the stored start offset is %d, want %d", got, want)
	}
}

func (w *world) Send(_ int32, req kmsg.Request, done func(kmsg.Response)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch produce, ok := req.(*kmsg.ProduceRequest); {
	case w.offline:
		done(nil)
	case req.Key() == int16(kmsg.OffsetForLeaderEpoch):
		partition := kmsg.OffsetForLeaderEpochResponseTopicPartition{EndOffset: w.reportedEnd}
		done(&kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "jobs", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{partition}}}})
	case ok && w.batchBytesMax > 0 && len(produce.Topics[0].Partitions[0].Records) > w.batchBytesMax:
		rejection := []kmsg.ProduceResponseTopicPartition{{ErrorCode: int16(kafka.ErrRecordListTooLarge)}}
		done(&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: rejection}}})
	case ok:
		raw := produce.Topics[0].Partitions[0].Records
		h, _ := batch.ParseHeader(raw)
		if err := w.Records(h, raw, func(r *batch.Record) { w.letters = append(w.letters, formatRecord(r)) }); err != nil {
			w.t.Error(err)
		}
		done(&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: make([]kmsg.ProduceResponseTopicPartition, 1)}}})
	default:
		ops := state.Ops(req)
		done(state.NewResponse(req, ops, []state.Result{w.perform(ops[0])}))
	}
}

func formatRecord(r *batch.Record) string {
	text := fmt.Sprintf("%.10q", r.Value)
	for it := r.Headers(); ; {
		h, ok := it.Next()
		if !ok {
			return text
		}
		text += fmt.Sprintf(" %s=%s", h.Key, h.Value)
	}
}

func (w *world) Replica(t *metaimage.Topic, partition int32) (*shard.Handle, kafka.ErrorCode) {
	return w.manager.Find(kafka.TopicPartition{Topic: t.ID, Partition: partition}), kafka.ErrNone
}

// OffsetAt supports only the timestamps that need no search.
func (w *world) OffsetAt(hd *shard.Handle, timestamp int64) (int64, kafka.ErrorCode) {
	q := &shard.Query{Handle: hd, Kind: shard.QueryOffset, ListOffset: replica.ListOffset{Timestamp: timestamp, CurrentLeaderEpoch: replica.NoEpoch}}
	q.Do()
	return q.Listed.Offset, q.Listed.Code
}

func (w *world) ReadError(error) kafka.ErrorCode { return kafka.ErrKafkaStorageError }

func (w *world) Body(h batch.Header, raw []byte, use func([]byte) error) error {
	body, err := batch.NewCodecs(batch.Limits{}).Body(h, raw)
	if err == nil {
		_, err = batch.RecordsEnd(h, body)
	}
	if err != nil {
		return err
	}
	return use(body)
}

func (w *world) Records(h batch.Header, raw []byte, visit func(*batch.Record)) error {
	body, err := batch.NewCodecs(batch.Limits{}).Body(h, raw)
	if err != nil {
		return err
	}
	for it := batch.Records(h, body); ; {
		r, ok, err := it.Next()
		if !ok {
			return err
		}
		visit(&r)
	}
}

func (w *world) StateTopic(bool) (*metaimage.Topic, string) {
	return w.manager.Image().TopicByName(state.TopicName), ""
}

func (w *world) TopicPolicy(string) tenant.Policy { return tenant.Policy{} }

func (w *world) CreateTopic(t kmsg.CreateTopicsRequestTopic) error {
	w.t.Errorf("topic %s was created automatically", t.Topic)
	return kafka.ErrPolicyViolation
}

func (w *world) Emit(e event.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events = append(w.events, e)
}

// wantEvents checks that each event since the previous call starts with the corresponding text.
func (w *world) wantEvents(want ...string) {
	w.t.Helper()
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	var got []string
	match := len(w.events) == len(want)
	for i, e := range w.events {
		got = append(got, fmt.Sprint(e.Kind(), " ", e.Attrs()[3:])) // without the share partition
		match = match && strings.HasPrefix(got[i], want[i])
	}
	if w.events = nil; !match {
		w.t.Errorf("events %q, want %q", got, want)
	}
}

type produced chan kafka.ErrorCode

func (c produced) ProduceDone(p *shard.Produce) { c <- p.Parts[0].Code }

// append appends an encoded batch to jobs.
func (w *world) append(raw []byte, err error) {
	w.t.Helper()
	w.check(err)
	h, err := batch.ParseHeader(raw)
	w.check(err)
	b, err := seglog.ReadBatch(&h, raw)
	w.check(err)
	done, part := make(produced, 1), shard.ProducePart{Handle: w.manager.Find(jobs), Batch: b, Data: buffer.Own(raw)}
	(&shard.Produce{Acks: replica.AcksAll, Coordinator: h.IsControl(), Timeout: time.Minute, Parts: []shard.ProducePart{part}, Done: done}).Send()
	if code := <-done; code != kafka.ErrNone {
		w.t.Fatal(code)
	}
}

// produce appends one batch. A value of the form NAME=TEXT is also added as a header.
func (w *world) produce(values ...string) {
	w.t.Helper()
	w.produceWith(batch.BuilderOptions{}, values...)
}

func (w *world) produceWith(opts batch.BuilderOptions, values ...string) {
	w.t.Helper()
	b := batch.NewBuilder(opts)
	for _, value := range values {
		r := batch.NewRecord{Timestamp: w.s.cfg.Clock.Wall(), Value: []byte(value)}
		if name, text, ok := strings.Cut(value, "="); ok {
			r.Headers = []batch.RecordHeader{{Key: []byte(name), Value: []byte(text)}}
		}
		w.check(b.Append(r))
	}
	w.append(b.Build(nil))
}

func (w *world) deleteRecords(below int64) {
	w.t.Helper()
	q := &shard.Query{Handle: w.manager.Find(jobs), Kind: shard.QueryDelete, Offset: below, Timeout: time.Minute}
	if !q.Do() || q.Code != kafka.ErrNone {
		w.t.Fatal(q.Code)
	}
}

// open opens a session for jobs. The member's ID also identifies its connection.
func (w *world) open(member string) *Session {
	w.t.Helper()
	ss, code := w.s.Begin(&Request{Group: "g", Member: member, Conn: member, Add: []kafka.TopicPartition{jobs}})
	if code != kafka.ErrNone {
		w.t.Fatal(code)
	}
	return ss
}

// fetch waits for up to one second. It returns the name of an error, or the acquired records as
// FIRST-LAST#COUNT.
func (w *world) fetch(ss *Session, changes ...func(*Fetch)) string {
	r := &Fetch{MaxWait: time.Second, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 100, BatchSize: 100, Allowed: func(string) bool { return true }}
	r.Memory = &memory{}
	for _, change := range changes {
		change(r)
	}
	var out []string
	for _, f := range w.s.Fetch(ss, r) {
		if f.Code != kafka.ErrNone {
			out = append(out, f.Code.Name())
		}
		for _, a := range f.Acquired {
			out = append(out, fmt.Sprintf("%d-%d#%d", a.First, a.Last, a.Count))
		}
		if f.Extent != nil {
			f.Extent.Release()
		}
	}
	return strings.Join(out, " ")
}

func (w *world) wantFetch(ss *Session, want string, changes ...func(*Fetch)) {
	w.t.Helper()
	if got := w.fetch(ss, changes...); got != want {
		w.t.Errorf("%s fetched %q, want %q", ss.member.id, got, want)
	}
}

// acks acknowledges one offset for each type, starting at first.
func acks(first int64, types ...int8) []Acks {
	return []Acks{{ID: jobs, Acks: []window.Ack{{Range: window.Range{First: first, Last: first + int64(len(types)) - 1}, Types: types}}}}
}

func (w *world) wantAck(ss *Session, list []Acks, want kafka.ErrorCode) {
	w.t.Helper()
	if w.s.Acknowledge(ss, list, nil); list[0].Code != want {
		w.t.Errorf("%s acknowledged %v: %s, want %s", ss.member.id, list[0].Acks, list[0].Code.Name(), want.Name())
	}
}
