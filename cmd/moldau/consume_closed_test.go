package main

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker without a controller closes all connections, including new ones. The consumer waits for it.
func TestConsumeSurvivesClosedConnections(t *testing.T) {
	for flag, key := range map[string]kmsg.Key{"--share": kmsg.ShareGroupHeartbeat, "--group-protocol=classic": kmsg.JoinGroup} {
		fake := fakeCluster(t, 1)
		env := map[string]string{"MOLDAU_BROKERS": fake.ListenAddrs()[0]}
		invoke(env, "a\n", "produce", "t")
		closes := 0
		fake.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if closes == 0 && req.Key() != int16(key) || closes == 6 {
				return nil, nil, false
			}
			closes++
			return nil, errors.New("close the connection"), true
		})
		got := invoke(env, "", "consume", "t", "--group", "g", "-n", "1", "-o", "start", flag)
		if got != "a\n" { // the client reports closed connections only after a minute
			t.Errorf("%s: got %s", flag, got)
		}
	}
}
