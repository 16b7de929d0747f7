package node

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/node/auditlog"
	"github.com/moldau/moldau/cmd/internal/node/logging"
	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/internal/base/profilelabel"
	"github.com/moldau/moldau/internal/security/masterkey"
	"github.com/moldau/moldau/net/tcp"
)

// environment is what a broker needs from its process: the real clock, network and disks, the keys,
// the object store and the audit log.
type environment struct {
	config  broker.Config
	network *tcp.Network
	events  *observe.Counter
	start   *startWatch
	keys    *certificates
	close   func()
}

func openEnvironment(ctx context.Context, cfg *config.Broker, logger *slog.Logger) (_ *environment, err error) {
	network := tcp.New()
	network.ReceiveBytes, network.SendBytes = cfg.SocketReceiveBytes, cfg.SocketSendBytes
	keys, err := loadCertificates(cfg)
	if err != nil {
		return nil, err
	}
	keysWatched, stopKeys := context.WithCancel(context.Background())
	start := &startWatch{next: logging.NewEventSink(logger, sysclock.New())}
	e := &environment{network: network, events: observe.NewCounter(start), start: start, keys: keys, close: stopKeys}
	defer func() {
		if err != nil {
			e.close()
		}
	}()
	go keys.watch(keysWatched, sysclock.New(), logger)
	security := keys.security()
	if err := addKerberos(keysWatched, security, cfg, logger); err != nil {
		return nil, err
	}
	notice, stopAudit, err := auditlog.Start(cfg.AuditFile, logger)
	if err != nil {
		return nil, err
	}
	e.close = func() {
		stopAudit()
		stopKeys()
	}
	master, err := masterkey.Open(cfg.EncryptionKeys)
	if err != nil {
		return nil, fmt.Errorf("moldau.encryption.key: %w", err)
	}
	store, bundles, err := openStores(ctx, cfg)
	if err != nil {
		return nil, err
	}
	e.config = broker.Config{
		Settings: cfg, FS: osfs.New(), Network: network, Clock: sysclock.New(), Entropy: sysclock.Entropy{},
		Events: e.events, Shards: runtime.GOMAXPROCS(0), OpenFiles: openFilesMax(), MemoryLimit: debug.SetMemoryLimit(-1),
		Security: security, MasterKey: master, Notice: notice, Store: store, BundleStore: bundles,
		WrapStart: func(name string, begin func()) { profilelabel.Do(ctx, profilelabel.Subsystem, name, begin) },
	}
	return e, nil
}
