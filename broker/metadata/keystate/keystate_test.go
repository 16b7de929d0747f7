package keystate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// metadata is an image to which a test applies records.
type metadata struct {
	*metaimage.Image
	t *testing.T
}

func (m *metadata) apply(records ...metarecord.Record) {
	m.t.Helper()
	img, _, err := m.Apply(records, m.Offset()+1, 1)
	if err != nil {
		m.t.Fatal(err)
	}
	m.Image = img
}

func (m *metadata) commit(entries ...metarecord.Entry) { m.apply(&metarecord.NoOp{Entries: entries}) }

// report commits a broker's report, and returns the current version after the controller's decision.
func (m *metadata) report(node int32, version int64) int64 {
	m.commit(Report{Version: version, Broker: true}.Entry(m.Image, node))
	m.apply(Promote(m.Image)...)
	current, _ := Versions(m.Image)
	return current
}

func encoded(version int64, size int) string {
	return (&Wrapped{Version: version, Master: "m", Masters: []string{"m"}, Body: make([]byte, size)}).Encode()
}

func TestRingWaitsForBrokers(t *testing.T) {
	m := &metadata{metaimage.New("c"), t}
	m.apply(&metarecord.RegisterBroker{BrokerID: 1}, &metarecord.RegisterBroker{BrokerID: 2}, &metarecord.RegisterBroker{BrokerID: 3, Fenced: true})
	m.commit(Propose(m.Image, encoded(1, 10))...)
	if got := []int64{m.report(1, 1), m.report(2, 1), m.report(3, 1)}; !slices.Equal(got, []int64{0, 0, 1}) || Mixed(m.Image) {
		t.Errorf("the first ring must wait for the fenced broker too: versions %v", got)
	}
	large := encoded(3, 3*partBytes)
	m.commit(Propose(m.Image, encoded(2, 10))...)
	m.report(2, 2)
	m.commit(Propose(m.Image, large)...)
	if got := []int64{m.report(1, 3), m.report(2, 3)}; !slices.Equal(got, []int64{1, 3}) {
		t.Errorf("a replaced ring must not count, and a fenced broker must not block: versions %v", got)
	}
	if Ring(m.Image, 3) != large || Ring(m.Image, 1) != "" || Ring(m.Image, 2) != "" {
		t.Error("the metadata must hold exactly the current ring")
	}
	if s := Status(m.Image, true, true); fmt.Sprint(s.Waiting) != "[node 3 has not received key ring 3 key ring 3 is not in the object store yet]" {
		t.Errorf("waiting for %q", s.Waiting)
	}

	restored := &metadata{metaimage.New("d"), t}
	restored.apply(append(slices.DeleteFunc(slices.Collect(m.Records()), IsReplaced), Restored(encoded(9, 10))...)...)
	if current, _ := Versions(restored.Image); current != 9 || Ring(restored.Image, 9) == "" || Ring(restored.Image, 3) != "" || len(reports(restored.Image)) > 0 {
		t.Errorf("the restored cluster has version %d", current)
	}
}

func TestDeletedTopicsAreLimited(t *testing.T) {
	m := &metadata{metaimage.New("c"), t}
	m.apply(Restored(encoded(1, 10))...)
	for round := range 2 {
		var removals, topics []metarecord.Record
		for i := range DeletedMax/2 + 1 {
			id := kafka.UUID{1, byte(round), byte(i >> 8), byte(i)}
			topics, removals = append(topics, &metarecord.Topic{Name: fmt.Sprint(round, "-", i), TopicID: id}), append(removals, &metarecord.RemoveTopic{TopicID: id})
		}
		m.apply(topics...)
		m.apply(WithDeleted(m.Image, removals)...)
	}
	if deleted := Deleted(m.Image); len(deleted) != DeletedMax || !strings.HasPrefix(deleted[DeletedMax/2-1].Name, "1-") {
		t.Errorf("%d deleted topics are remembered", len(deleted))
	}
}

func TestCorruptRingIsDetected(t *testing.T) {
	text := encoded(7, 10)
	if w, err := Decode(text); err != nil || w.Version != 7 {
		t.Fatalf("decoded %+v: %v", w, err)
	}
	for _, broken := range []string{"", text[:len(text)-1], strings.Replace(text, " 7 ", " 8 ", 1), strings.Replace(text, "AAA", "AAB", 1)} {
		if _, err := Decode(broken); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%q: %v", broken, err)
		}
	}
}
