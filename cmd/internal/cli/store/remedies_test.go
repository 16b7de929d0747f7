package store

import (
	"errors"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

func TestPlanNamesTheRecordsThatAreSetAside(t *testing.T) {
	got := storeRemedies([]storeapi.Rebuilt{{}, {SetAside: []storeapi.Range{{From: 65, To: 90}}, SetAsideIn: "c/t/0/set-aside/"}})
	if len(got) != 1 || !strings.Contains(got[0], "offsets 65 to 89") || !strings.Contains(got[0], "c/t/0/set-aside/") {
		t.Errorf("got %q", got)
	}
}

func TestRemediesNameTheOtherCopies(t *testing.T) {
	lossy := []storeapi.Rebuilt{{TopicPartition: storeapi.TopicPartition{Topic: "t"}}, {TopicPartition: storeapi.TopicPartition{Topic: "t", Partition: 1}}}
	followers := func(p storeapi.TopicPartition) []int32 { return map[int32][]int32{1: {2, 3}}[p.Partition] }
	for name, c := range map[string]struct{ got, want []string }{
		"followers":      {followerRemedies(lossy, followers), []string{"[2 3]", "t-1", "moldau dump"}},
		"restore points": {backupRemedies(lossy, []backupapi.Point{{}, {TimeMs: 5000}}, nil), []string{"00:00:00.000Z to 1970-01-01T00:00:05.000Z", "--topic t --at TIME --as NAME"}},
		"no listing":     {backupRemedies(lossy, nil, errors.New("denied")), []string{"denied", "--topic t --at"}},
		"no backups":     {backupRemedies(lossy, nil, nil), nil},
	} {
		if len(c.got) != min(len(c.want), 1) {
			t.Fatalf("%s: got %q", name, c.got)
		}
		for _, want := range c.want {
			if !strings.Contains(c.got[0], want) {
				t.Errorf("%s: %q does not contain %q", name, c.got[0], want)
			}
		}
	}
}
