package logging

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/fetcher"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/clock/manual"
)

// While a peer is offline, the log reports this once. It does not report each connection attempt,
// or each request that a leader sends to an offline controller.
func TestOfflinePeerIsLoggedOnce(t *testing.T) {
	var out bytes.Buffer
	sink := NewEventSink(slog.New(slog.NewTextHandler(&out, nil)), manual.New())
	errDial := errors.New("refused")
	for range 20 {
		sink.Emit(fetcher.Disconnected{Leader: 2, Address: "b:9092", Err: errDial})
		sink.Emit(event.ControllerAway{Controller: "2", Err: errDial})
		sink.Emit(quorum.RaftSays{Text: "[WARN]  raft: Election timeout reached, restarting election"})
		sink.Emit(quorum.RaftSays{Text: "[ERROR] raft: failed to take snapshot: error=x"})
		sink.Emit(quorum.RaftRefused{Err: errDial})
		sink.Emit(replica.ISRProposed{Again: true})
		sink.Emit(replica.ISRRefused{Code: kafka.ErrNotController})
	}
	sink.Emit(fetcher.Following{Leader: 2, Address: "b:9092"})
	sink.Emit(event.ControllerAway{Controller: "2"})
	sink.Emit(replica.ISRProposed{Epoch: 1})
	sink.Emit(replica.ISRProposed{Epoch: 2})
	var got []string
	for line := range strings.Lines(out.String()) {
		_, line, _ = strings.Cut(line, "msg=")
		got = append(got, strings.TrimSpace(line))
	}
	want := []string{
		`follower-disconnected leader=2 address=b:9092 error=refused`,
		`controller-away controller=2 error=refused`,
		`raft text="[WARN]  raft: Election timeout reached, restarting election"`,
		`raft text="[ERROR] raft: failed to take snapshot: error=x"`,
		`raft-connection-refused error=refused`,
		`isr-proposed topic="" partition=0 epoch=0 adding=[] removing=[] whole=[] renewed=false again=true`,
		`isr-refused topic="" partition=0 epoch=0 code=NOT_CONTROLLER`,
		`following leader=2 address=b:9092 more=19`,
		`controller-back controller=2 more=19`,
		`isr-proposed topic="" partition=0 epoch=1 adding=[] removing=[] whole=[] renewed=false`,
		`isr-proposed topic="" partition=0 epoch=2 adding=[] removing=[] whole=[] renewed=false`,
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
