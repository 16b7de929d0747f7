package admin

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestPurgeNamesAPartitionBelowItsMinISR(t *testing.T) {
	partitions := kadm.PartitionDetails{
		0: {Partition: 0, Replicas: []int32{1}, ISR: []int32{1}},
		1: {Partition: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1}},
	}
	both := []Purge{{Partition: 0}, {Partition: 1}}
	err := checkMinISR(both, partitions, "2")
	if err == nil || !strings.Contains(err.Error(), "partition 1 has 1 of the 2 in-sync replicas") {
		t.Errorf("got %v", err)
	}
	for _, err := range []error{
		checkMinISR(both[:1], partitions, "2"), checkMinISR(both, partitions, ""), checkMinISR(both, nil, "2"),
	} {
		if err != nil {
			t.Error(err)
		}
	}
}
