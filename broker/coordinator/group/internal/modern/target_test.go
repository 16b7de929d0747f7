package modern

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

func partitionsOf(topic byte, indexes ...int32) (list []Partition) {
	for _, i := range indexes {
		list = append(list, Partition{kafka.UUID{topic}, i})
	}
	return list
}

// TestTargetRecords checks that a new target writes only its differences, with the epoch last, and that
// the records restore it. The bytes follow Kafka's ConsumerGroupTargetAssignmentMember (type 7) and
// ConsumerGroupTargetAssignmentMetadata (type 6).
func TestTargetRecords(t *testing.T) {
	format, idPadding := PartitionTarget(6, 7), strings.Repeat("00", 15)
	mixed := NewAssignment(slices.Concat(partitionsOf(2, 0), partitionsOf(1, 5, 4, 5)))
	var live, loaded Target[Assignment]
	for _, c := range []struct {
		epoch int32
		wall  int64
		next  map[string]Assignment
		want  []string
	}{
		{2, 0, map[string]Assignment{"a": mixed, "b": nil, "c": nil}, []string{
			"0007 000167 000161 = 0000 03 01" + idPadding + " 03 00000004 00000005 00 02" + idPadding + " 02 00000000 00 00",
			"0007 000167 000162 = 0000 01 00",
			"0007 000167 000163 = 0000 01 00",
			"0006 000167 = 0000 00000002 00",
		}},
		{3, 9, map[string]Assignment{"a": mixed, "b": partitionsOf(3, 1)}, []string{
			"0007 000167 000163 =",
			"0007 000167 000162 = 0000 02 03" + idPadding + " 02 00000001 00 00",
			"0006 000167 = 0000 00000003 01 00 08 0000000000000009",
		}},
	} {
		var s core.Step
		s.Begin(coord.Times{Wall: c.wall}, nil)
		live.Install(&s, format, "g", c.epoch, c.next)
		var got []string
		for _, rec := range s.End().Records {
			got = append(got, fmt.Sprintf("%x=%x", rec.Key, rec.Value))
			replay := func(value []byte) error {
				return format.Replay(int16(rec.Key[1]), rec.Key[2:], value, func(string, bool) *Target[Assignment] { return &loaded })
			}
			if err := replay(rec.Value); err != nil {
				t.Fatal(err)
			}
			for n := range rec.Value {
				if replay(rec.Value[:n]) == nil {
					t.Errorf("the first %d bytes of %x were accepted", n, rec.Value)
				}
			}
		}
		if want := strings.ReplaceAll(strings.Join(c.want, "\n"), " ", ""); strings.Join(got, "\n") != want {
			t.Errorf("records\n%s\nwant\n%s", strings.Join(got, "\n"), want)
		}
		if want := (Target[Assignment]{c.epoch, c.wall, c.next}); !reflect.DeepEqual(loaded, want) || !reflect.DeepEqual(live, want) {
			t.Errorf("installed %+v and loaded %+v, want %+v", live, loaded, want)
		}
	}
}

// TestTargetDue checks the assignment interval. A wall clock that has moved backward does not delay the
// assignment.
func TestTargetDue(t *testing.T) {
	for _, c := range []struct {
		epoch           int32
		computedAt, now int64
		want            bool
	}{
		{5, 100, 9000, false},
		{4, 100, 100, false},
		{4, 100, 1099, false},
		{4, 100, 1100, true},
		{4, 100, 99, true},
		{4, 0, 1, true},
	} {
		target := Target[Assignment]{Epoch: c.epoch, ComputedAt: c.computedAt}
		if got := target.Due(&core.Step{Now: coord.Times{Wall: c.now}}, 5, time.Second); got != c.want {
			t.Errorf("%+v at group epoch 5: %t", c, got)
		}
	}
}
