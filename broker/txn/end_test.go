package txn

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coord"
	"github.com/moldau/moldau/broker/kafka"
)

// TestAbortWaitsForThePreviousTransaction covers a producer that aborts its next transaction while
// the markers of the previous transaction are in flight. The producer must not be fenced.
func TestAbortWaitsForThePreviousTransaction(t *testing.T) {
	a := newDriver(t, 10)
	by := a.begin()
	a.write(by)
	a.m.Handle(a.world.t, a.world, coord.Request{Token: 1, Body: endRequest(by, true)}) // its markers get no response
	by.Epoch++
	if resp, ok := a.request(endRequest(by, false)).(*kmsg.EndTxnResponse); ok {
		t.Errorf("the abort did not wait: %s", kafka.ErrorCode(resp.ErrorCode).Name())
	}
}
