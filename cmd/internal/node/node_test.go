package node

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/node/buildinfo"
	"github.com/moldau/moldau/cmd/internal/node/logging"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/tcp"
)

// A second node on a host picks another HTTP port if the default is in use. It fails if a
// configured port is in use.
func TestDefaultHTTPPortInUse(t *testing.T) {
	network := tcp.New()
	taken, err := network.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for _, configured := range []bool{false, true} {
		cfg, _, err := config.Load(nil)
		if err != nil {
			t.Fatal(err)
		}
		cfg.HTTPListen = taken.Addr()
		if configured {
			cfg.Static = config.Map{"moldau.http.listen": taken.Addr()}
		}
		var log bytes.Buffer
		listener, err := listenHTTP(network, cfg, slog.New(slog.NewTextHandler(&log, nil)))
		if configured {
			if err == nil || !strings.Contains(err.Error(), taken.Addr()+" (moldau.http.listen): address already in use") {
				t.Errorf("asked for a port that is taken: %v", err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		if !strings.HasPrefix(listener.Addr(), "127.0.0.1:") || !strings.Contains(log.String(), "http="+listener.Addr()) {
			t.Errorf("listens on %s, but logged %s", listener.Addr(), log.String())
		}
	}
}

// The default HTTP port yields to a listener that is configured with the same port.
func TestDefaultHTTPPortYieldsToListener(t *testing.T) {
	cfg, _, err := config.Load([]config.Property{{Name: "listeners", Value: "PLAINTEXT://127.0.0.1:9644"}})
	if err != nil {
		t.Fatal(err)
	}
	listener, err := listenHTTP(tcp.New(), cfg, logging.NewLogger(&bytes.Buffer{}, cfg))
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if strings.HasSuffix(listener.Addr(), ":9644") {
		t.Errorf("HTTP is at %s", listener.Addr())
	}
}

// The metrics include the values that the process adds to the broker's.
func TestSnapshotOfTheProcess(t *testing.T) {
	cfg := config.Default()
	node, err := broker.New(broker.Config{
		Settings: cfg, FS: memfs.New(), Network: memnet.New(sysclock.New()), Clock: sysclock.New(), Entropy: sysclock.Entropy{},
		Events: event.Discard{}, Shards: 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	q := logging.NewQueue(brokenWriter{}, cfg)
	logging.NewLogger(q, cfg).Info("line")
	q.Close()
	var s observe.Snapshot
	snapshots{node, q, new(sync.Mutex)}.Snapshot(&s)
	if s.Version != buildinfo.Read().Build() || s.Version == "" || s.LogLinesDropped != 1 {
		t.Errorf("got %+v", s)
	}
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }
