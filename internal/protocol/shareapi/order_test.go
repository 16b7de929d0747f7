package shareapi

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestEmptyKeyDiffersFromHiddenKey(t *testing.T) {
	var tags kmsg.Tags
	InFlight{Order: &Order{Blockers: []Blocker{{Key: []byte{}}, {}}}}.AddTo(&tags)
	if got := Parse(&tags).Order.Blockers; got[0].Key == nil || got[1].Key != nil {
		t.Errorf("the keys are %#v and %#v", got[0].Key, got[1].Key)
	}
}
