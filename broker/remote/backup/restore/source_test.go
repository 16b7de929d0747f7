package restore

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// All points are corrupt, so following the advice must visit the earlier whole ones in order, and then end.
func TestAdviceForADamagedPointSelectsAnEarlierOne(t *testing.T) {
	points := []backupapi.Point{
		{Sequence: 1, TimeMs: 1000},
		{Sequence: 2, TimeMs: 2000, Partial: true},
		{Sequence: 3, TimeMs: 2500}, // its time selects point 7
		{Sequence: 4, TimeMs: 3000},
		{Sequence: 5, TimeMs: 4000},
		{Sequence: 6, TimeMs: 1500}, // the clock was set back
		{Sequence: 7, TimeMs: 2500},
	}
	store := &simstore.Client{Bucket: &simstore.Bucket{}}
	for _, p := range points {
		err := store.Put(t.Context(), p.Name("c"), []byte("corrupt"))
		if err != nil {
			t.Fatal(err)
		}
	}
	a := &archive.Archive{Store: store, Clock: sysclock.New(), Cluster: "c", Attempts: 1}
	atMs := int64(0)
	for _, sequence := range []int{7, 6, 5, 4, 1} {
		_, err := Select(t.Context(), a, atMs, false)
		if err == nil || !strings.Contains(err.Error(), points[sequence-1].Time()+" is damaged") {
			t.Fatalf("--at %d does not select point %d: %v", atMs, sequence, err)
		}
		advice := regexp.MustCompile(`--at (\S+)`).FindStringSubmatch(err.Error())
		if (advice == nil) != (sequence == 1) {
			t.Fatalf("point %d has the advice: %v", sequence, err)
		}
		if advice == nil {
			return
		}
		at, err := time.Parse(time.RFC3339, advice[1])
		if err != nil {
			t.Fatal(err)
		}
		atMs = at.UnixMilli()
	}
}
