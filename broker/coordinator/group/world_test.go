package group

import (
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/clock"
)

// world is a coordinator with an in-memory log and a manual clock.
type world struct {
	cfg         Config
	rt          *coord.Runtime
	log         []coord.Record
	hw          int64
	hold        bool // the high watermark does not advance
	failAppends bool // appends fail
	closed      bool // the log rejects appends, and Takes returns false
	quiet       bool // print only the size of each append
	t           coord.Times
	token       coord.Token
	random      uint64
	topics      topicTable
	events      []event.Event
	// maxMessageBytes is the topic's max.message.bytes.
	maxMessageBytes int
	show            func(line string)
	// onReply is called for every response.
	onReply func(coord.Reply)
}

type topicTable map[string]testTopic

type testTopic struct {
	id         kafka.UUID
	partitions int
}

func (tt topicTable) Name(id kafka.UUID) (string, bool) {
	for name, t := range tt {
		if t.id == id {
			return name, true
		}
	}
	return "", false
}

func (tt topicTable) ID(name string) (kafka.UUID, bool) { t, ok := tt[name]; return t.id, ok }

func (tt topicTable) TopicNames() iter.Seq[string] {
	return slices.Values(slices.Sorted(maps.Keys(tt)))
}
func (topicTable) Racks(string, int32) []string { return nil }
func (topicTable) Feature(string) int16         { return 0 }

func (topicTable) GroupSettings(string) *config.Group {
	return new(config.ResolveGroup(config.Layers{}))
}

func (tt topicTable) Keeps(string, string) int32 { return 0 }

func (tt topicTable) Leader(string, int32) int32 { return 0 }

func (tt topicTable) Partitions(name string) int { return tt[name].partitions }

func topicID(n byte) kafka.UUID { return kafka.UUID{15: n, 0: 0x42} }

func testConfig() Config {
	cfg := DefaultConfig()
	cfg.InitialRebalanceDelay = 0
	return cfg
}

func newWorld(cfg Config) *world { return newWorldWith(cfg, func(coord.Reply) {}) }

func newWorldWith(cfg Config, onReply func(coord.Reply)) *world {
	w := &world{onReply: onReply, cfg: cfg, t: coord.Times{Wall: 1_000_000, Mono: clock.Mono(time.Hour)}, show: func(string) {}}
	w.topics = topicTable{"t": {topicID(1), 8}, "u": {topicID(2), 8}}
	rt, err := coord.NewRuntime(coord.Config{New: w.machine, Log: w, Events: w, CommitTimeout: time.Hour})
	if err != nil {
		panic(err)
	}
	w.rt = rt
	w.limit(1048588)
	w.load()
	return w
}

func (w *world) machine() coord.Machine {
	m, err := New(w.cfg)
	if err != nil {
		panic(err)
	}
	return m
}

func (w *world) limit(maxMessageBytes int) {
	w.maxMessageBytes = maxMessageBytes
	w.rt.SetMaxMessageBytes(maxMessageBytes)
}

func (w *world) m() *Machine { return w.rt.Machine().(*Machine) }

// Takes implements coord.Log.
func (w *world) Takes() bool { return !w.closed }

// TakesOf implements coord.Log.
func (w *world) TakesOf(coord.Producer, *coord.Marker) kafka.ErrorCode { return kafka.ErrNone }

func (w *world) Append(_ coord.Times, b coord.Batch) (int64, error) {
	records := b.Records
	if w.failAppends {
		return 0, fmt.Errorf("not the leader")
	}
	if !coord.Fits(records, max(w.maxMessageBytes, coord.BatchBytesMin), w.cfg.Compression) {
		panic(coord.ErrTooLarge)
	}
	if w.quiet {
		w.show(fmt.Sprintf("append %d: %d records", len(w.log), len(records)))
	}
	for _, rec := range records {
		if !w.quiet {
			w.show(fmt.Sprintf("append %d: %s", len(w.log), recordText(rec)))
		}
		rec.Key = slices.Clone(rec.Key)
		if rec.Value != nil {
			rec.Value = slices.Clone(rec.Value)
		}
		w.log = append(w.log, rec)
	}
	return int64(len(w.log)) - 1, nil
}

// Emit implements event.Sink.
func (w *world) Emit(ev event.Event) {
	w.events = append(w.events, ev)
	attrs := ""
	for _, a := range ev.Attrs() {
		attrs += " " + a.String()
	}
	w.show("event " + ev.Kind() + short(attrs))
}

// load reloads the coordinator from the records below the high watermark.
func (w *world) load() {
	w.log = w.log[:w.hw]
	w.takeOver()
}

// takeOver reloads the coordinator from the whole log, like a new leader that has every record.
func (w *world) takeOver() {
	w.handleReplies(w.rt.Begin(0))
	for i, rec := range w.log {
		if err := w.rt.Replay(rec, int64(i)); err != nil {
			w.show("unreadable: " + err.Error())
		}
	}
	w.rt.Loaded(w.t, w.topics, int64(len(w.log)), w.hw)
}

// commit advances the high watermark to the log end, unless hold is set.
func (w *world) commit() {
	if !w.hold {
		w.hw = int64(len(w.log))
		w.handleReplies(w.rt.Committed(w.hw))
	}
}

func (w *world) handleReplies(replies []coord.Reply) {
	for _, r := range replies {
		back := r.Response.RequestKind().ResponseKind()
		back.SetVersion(r.Response.GetVersion())
		must(back.ReadFrom(r.Response.AppendTo(nil))) // every response must be encodable in its version
		w.show(fmt.Sprintf("%d: %s", r.Token, responseText(r.Response)))
		w.onReply(r)
	}
}

func (w *world) send(clientID string, body kmsg.Request) coord.Token {
	w.token++
	if join, ok := body.(*kmsg.JoinGroupRequest); ok && join.MemberID == "" {
		w.random++
	}
	req := coord.Request{Token: w.token, Body: body, ClientID: clientID, ClientHost: "/h"}
	binary.BigEndian.PutUint64(req.Random[8:], w.random)
	w.handleReplies(w.rt.Handle(w.t, w.topics, req))
	w.commit()
	w.settle()
	return w.token
}

// settle runs all work that is currently due.
func (w *world) settle() {
	for range 10_000 {
		at, ok := w.rt.Deadline()
		if !ok || at > w.t.Mono {
			return
		}
		w.handleReplies(w.rt.Tick(w.t, w.topics))
		w.commit()
	}
	panic("the coordinator never becomes idle")
}

// pass advances the clock by d, stopping at every deadline.
func (w *world) pass(d time.Duration) {
	end := w.t.Mono.Add(d)
	for {
		at, ok := w.rt.Deadline()
		if !ok || at > end {
			break
		}
		w.jump(max(at, w.t.Mono))
		w.settle()
	}
	w.jump(end)
}

func (w *world) jump(to clock.Mono) {
	w.t.Wall += to.Sub(w.t.Mono).Milliseconds()
	w.t.Mono = to
}

var longIDs = regexp.MustCompile(`-00000000-0000-0000-([0-9a-f]{4})-([0-9a-f]{12})`)

// short abbreviates member IDs as name#n.
func short(s string) string {
	return longIDs.ReplaceAllStringFunc(s, func(id string) string {
		var n uint64
		fmt.Sscanf(strings.ReplaceAll(id[len("-00000000-0000-0000-"):], "-", ""), "%x", &n)
		return fmt.Sprintf("#%d", n)
	})
}

var shortIDs = regexp.MustCompile(`#([0-9]+)`)

// long reverses short.
func long(s string) string {
	return shortIDs.ReplaceAllStringFunc(s, func(id string) string {
		var n uint64
		fmt.Sscanf(id, "#%d", &n)
		h := fmt.Sprintf("%016x", n)
		return "-00000000-0000-0000-" + h[:4] + "-" + h[4:]
	})
}

func recordText(rec coord.Record) string {
	return recordTextIn(rec, true)
}

func recordTextIn(rec coord.Record, times bool) string {
	switch binary.BigEndian.Uint16(rec.Key) {
	case 0, 1:
		var k kmsg.OffsetCommitKey
		must(k.ReadFrom(rec.Key))
		name := fmt.Sprintf("offset %s/%s-%d", k.Group, k.Topic, k.Partition)
		if rec.Value == nil {
			return name + " tombstone"
		}
		v := kmsg.NewOffsetCommitValue()
		must(v.ReadFrom(rec.Value))
		s := fmt.Sprintf("%s v%d = %d epoch=%d metadata=%q", name, v.Version, v.Offset, v.LeaderEpoch, v.Metadata)
		if v.Version == 1 {
			s = fmt.Sprintf("%s v%d = %d expire=%d metadata=%q", name, v.Version, v.Offset, v.ExpireTimestamp, v.Metadata)
		}
		if times {
			s += fmt.Sprintf(" at=%d", v.CommitTimestamp)
		}
		if v.TopicID != ([16]byte{}) {
			s += fmt.Sprintf(" topic=%d", v.TopicID[15])
		}
		return s
	}
	var k kmsg.GroupMetadataKey
	must(k.ReadFrom(rec.Key))
	if rec.Value == nil {
		return "group " + k.Group + " tombstone"
	}
	v := kmsg.NewGroupMetadataValue()
	must(v.ReadFrom(rec.Value))
	s := fmt.Sprintf("group %s v%d type=%q generation=%d protocol=%s leader=%s", k.Group, v.Version, v.ProtocolType, v.Generation, str(v.Protocol), str(v.Leader))
	if times {
		s += fmt.Sprintf(" since=%d", v.CurrentStateTimestamp)
	}
	for _, mb := range v.Members {
		s += fmt.Sprintf("\n  %s instance=%s client=%s%s session=%d rebalance=%d subscription=%q assignment=%q",
			mb.MemberID, str(mb.InstanceID), mb.ClientID, mb.ClientHost, mb.SessionTimeoutMillis, mb.RebalanceTimeoutMillis, mb.Subscription, mb.Assignment)
	}
	return short(s)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func str(s *string) string {
	if s == nil {
		return "-"
	}
	return *s
}

func codeText(code int16) string { return kafka.ErrorCode(code).Name() }

func responseText(resp kmsg.Response) string {
	var b strings.Builder
	p := func(format string, args ...any) { fmt.Fprintf(&b, format, args...) }
	switch r := resp.(type) {
	case *kmsg.JoinGroupResponse:
		p("JoinGroup %s", codeText(r.ErrorCode))
		if r.ErrorCode != 0 {
			p(" member=%q", r.MemberID)
			break
		}
		p(" generation=%d type=%s protocol=%s leader=%s member=%s", r.Generation, str(r.ProtocolType), str(r.Protocol), r.LeaderID, r.MemberID)
		if r.SkipAssignment {
			p(" skip-assignment")
		}
		for _, mb := range r.Members {
			p("\n  %s instance=%s metadata=%q", mb.MemberID, str(mb.InstanceID), mb.ProtocolMetadata)
		}
	case *kmsg.SyncGroupResponse:
		p("SyncGroup %s", codeText(r.ErrorCode))
		if r.ErrorCode == 0 {
			p(" type=%s protocol=%s assignment=%q", str(r.ProtocolType), str(r.Protocol), r.MemberAssignment)
		}
	case *kmsg.HeartbeatResponse:
		p("Heartbeat %s", codeText(r.ErrorCode))
	case *kmsg.LeaveGroupResponse:
		p("LeaveGroup %s", codeText(r.ErrorCode))
		for _, mb := range r.Members {
			p("\n  %q instance=%s %s", mb.MemberID, str(mb.InstanceID), codeText(mb.ErrorCode))
		}
	case *kmsg.OffsetCommitResponse:
		p("OffsetCommit")
		for _, t := range r.Topics {
			for _, one := range t.Partitions {
				p("\n  %s-%d %s", topicText(t.Topic, t.TopicID), one.Partition, codeText(one.ErrorCode))
			}
		}
	case *kmsg.OffsetFetchResponse:
		p("OffsetFetch")
		if r.Version < 8 {
			p(" %s", codeText(r.ErrorCode))
		}
		for _, t := range r.Topics {
			for _, one := range t.Partitions {
				p("\n  %s-%d = %d epoch=%d metadata=%s %s", t.Topic, one.Partition, one.Offset, one.LeaderEpoch, str(one.Metadata), codeText(one.ErrorCode))
			}
		}
		for _, g := range r.Groups {
			p("\n  group %s %s", g.Group, codeText(g.ErrorCode))
			for _, t := range g.Topics {
				for _, one := range t.Partitions {
					p("\n    %s-%d = %d epoch=%d metadata=%s %s", topicText(t.Topic, t.TopicID), one.Partition, one.Offset, one.LeaderEpoch, str(one.Metadata), codeText(one.ErrorCode))
				}
			}
		}
	case *kmsg.OffsetDeleteResponse:
		p("OffsetDelete %s", codeText(r.ErrorCode))
		for _, t := range r.Topics {
			for _, one := range t.Partitions {
				p("\n  %s-%d %s", t.Topic, one.Partition, codeText(one.ErrorCode))
			}
		}
	case *kmsg.ListGroupsResponse:
		p("ListGroups %s", codeText(r.ErrorCode))
		for _, g := range r.Groups {
			p("\n  %q type=%q %s %s", g.Group, g.ProtocolType, g.GroupState, g.GroupType)
		}
	case *kmsg.DescribeGroupsResponse:
		p("DescribeGroups")
		for _, g := range r.Groups {
			p("\n  %q %s message=%s %s type=%q protocol=%q", g.Group, codeText(g.ErrorCode), str(g.ErrorMessage), g.State, g.ProtocolType, g.Protocol)
			for _, mb := range g.Members {
				p("\n    %s instance=%s client=%s%s metadata=%q assignment=%q", mb.MemberID, str(mb.InstanceID), mb.ClientID, mb.ClientHost, mb.ProtocolMetadata, mb.MemberAssignment)
			}
		}
	case *kmsg.DeleteGroupsResponse:
		p("DeleteGroups")
		for _, g := range r.Groups {
			p("\n  %q %s", g.Group, codeText(g.ErrorCode))
		}
	default:
		p("%T", resp)
	}
	return short(b.String())
}

func topicText(name string, id [16]byte) string {
	if id != ([16]byte{}) {
		return fmt.Sprintf("%s(%d)", name, id[15])
	}
	return name
}

// stateText returns the coordinator's state as text, without its timers.
func stateText(m *Machine) string {
	var b strings.Builder
	for _, id := range m.groupIDs() {
		g := m.groups[id]
		fmt.Fprint(&b, g.Group)
		for _, t := range g.offsets {
			for i := range t.partitions {
				c := t.at(i)
				fmt.Fprintf(&b, "  %s-%d = %d epoch=%d metadata=%q at=%d expires=%d topic=%d\n", t.name, t.partitions[i].partition,
					c.offset, c.leaderEpoch, c.metadata(), c.commitTime, c.expires(), c.topicID[15])
			}
		}
	}
	return short(b.String())
}

// classicGroup returns the classic group with the given ID, or nil.
func classicGroup(m *Machine, id string) *classic.Group {
	g, _ := m.step.Groups.Find(id).(*classic.Group)
	return g
}

// classicRecord returns the record of group g with one member that has the given subscription.
func classicRecord(subscription []byte) coord.Record {
	value := kmsg.GroupMetadataValue{
		Version: 3, ProtocolType: "consumer", Protocol: new("range"), Generation: 3, Leader: new("m"),
		Members: []kmsg.GroupMetadataValueMember{{MemberID: "m", InstanceID: new("i"), Subscription: subscription}},
	}
	return coord.Record{Key: codec.Key(2, "g"), Value: value.AppendTo(nil)}
}
