package actor

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
)

// The replicas must match the last accepted reassignment or a reassignment with an unknown outcome.
func TestHome(t *testing.T) {
	type asked struct {
		to        []int32
		responded bool
		code      kafka.ErrorCode
	}
	granted := asked{[]int32{3, 2}, true, 0}
	for name, c := range map[string]struct {
		asked []asked
		home  bool // with replicas 1 and 2
	}{
		"never moved":                          {nil, true},
		"elsewhere":                            {[]asked{granted}, false},
		"in another order":                     {[]asked{granted, {[]int32{2, 1}, true, 0}}, true},
		"refused":                              {[]asked{granted, {[]int32{4}, true, kafka.ErrInvalidReplicaAssignment}}, false},
		"without a response":                   {[]asked{{[]int32{1, 2}, false, 0}, granted}, true},
		"ended":                                {[]asked{granted, {nil, true, 0}}, true},
		"perhaps ended":                        {[]asked{granted, {nil, true, kafka.ErrNoReassignmentInProgress}}, true},
		"ended, and moved again":               {[]asked{granted, {nil, true, 0}, granted}, false},
		"the cancellation has no response yet": {[]asked{granted, {nil, false, 0}, granted}, true},
	} {
		topic := &Topic{}
		for _, a := range c.asked {
			topic.Moved(0, a.to, a.responded, int16(a.code))
		}
		if _, home := topic.Home(0, []int32{1, 2}); home != c.home {
			t.Errorf("%s: %t", name, home)
		}
	}
}
