package recovery

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// TestEpochsAboveAnEmptyLog covers a log that was fully deleted at the resume point. The epoch
// known there is replaced by a later epoch that started at the same offset.
func TestEpochsAboveAnEmptyLog(t *testing.T) {
	file := []seglog.EpochStart{{Epoch: 7, Offset: 1000}, {Epoch: 9, Offset: 1100}}
	if got := mergeEpochs([]seglog.EpochStart{{Epoch: 5, Offset: 1000}}, file, 1000); !slices.Equal(got, file) {
		t.Errorf("%v", got)
	}
	known := []seglog.EpochStart{{Epoch: 5, Offset: 200}, {Epoch: 7, Offset: 1000}}
	if got, want := mergeEpochs(known, file, 1050), append(slices.Clone(known), file[1]); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
