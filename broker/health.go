package broker

import (
	"encoding/json"
	"errors"

	"github.com/moldau/moldau/broker/internal/status"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// running returns nil if the node is serving requests.
func (b *Broker) running() error {
	select {
	case <-b.ready:
	default:
		return errors.New("starting")
	}
	select {
	case <-b.stop:
		return errors.New("stopping")
	default:
		return nil
	}
}

// Live is the liveness check. It returns an error if the process should be restarted, which helps
// only when a shard is stuck. It returns nil during startup and shutdown, which can take a long
// time.
func (b *Broker) Live() error { return b.shardHealth().Live() }

// Healthy is the readiness check. It returns nil if the node can serve clients, and otherwise the
// reason why it cannot.
func (b *Broker) Healthy() error { return b.health().Healthy() }

// Troubles returns the problems that need an operator's attention, each with its start time. The
// node may still be serving clients.
func (b *Broker) Troubles() []string { return b.health().Problems() }

// shardHealth returns the health of the shards only. It takes no locks, so it returns even if parts
// of the node hang.
func (b *Broker) shardHealth() status.Health {
	s := status.Health{
		Running: b.running(), ControllerOnly: !b.cfg.Settings.IsBroker,
		Now: b.cfg.Clock.Mono(), Wall: b.cfg.Clock.Wall(),
	}
	if s.Running == nil && !s.ControllerOnly {
		s.Shard, s.Round = b.manager.Load().Slowest()
	}
	return s
}

// health returns the health of the whole node.
func (b *Broker) health() status.Health {
	s := b.shardHealth()
	if s.Running == nil && !s.ControllerOnly {
		s.Contact, s.Session, s.Stall = b.uplink.Contact(), b.cfg.Settings.BrokerSession, b.cfg.Settings.DiskStall
		s.ReadDirs(b.allDirs(), &b.offline)
		s.NodeID = b.cfg.Settings.NodeID
		s.Peers = *b.prober.Status()
		s.Silent = b.uplink.Silent()
	}
	return s
}

// keepsUpShare divides replica.lag.time.max.ms to give the lag up to which a demoted broker counts as ready to join.
const keepsUpShare = 4

// host returns the broker's report on broken links and slow resources.
func (b *Broker) host() healthapi.Host {
	s := b.health()
	h := s.Host()
	if s.Running == nil && !s.ControllerOnly {
		h.Behind = status.DemotedBehind(b.manager.Load(), s.Now.Add(-b.cfg.Settings.ReplicaLagMax/keepsUpShare))
		if b.underKafka() {
			h.Mixed = status.Mixed(b.manager.Load())
		}
		h.Unfinalized = h.Mixed == nil && b.unsynced.Load()
	}
	return h
}

// allDirs returns the log directories, including those that could not be opened.
func (b *Broker) allDirs() (dirs []status.Dir) {
	for _, id := range b.identity.Directories {
		dirs = append(dirs, status.Dir{Path: id.Path, Open: b.dirByPath(id.Path)})
	}
	return dirs
}

// markOffline records that a log directory is offline and emits an event.
func (b *Broker) markOffline(path string, err error) {
	b.offline.Add(path, b.cfg.Clock.Mono(), err)
	b.cfg.Events.Emit(DirectoryOffline{Path: path, Err: err})
}

// diagnose returns the handler of health requests, or nil. Each full report starts a check of the object
// store, so that the next report does not depend on the periodic check.
func (b *Broker) diagnose() func(healthapi.Request) ([]byte, error) {
	if b.cfg.Diagnose == nil {
		return nil
	}
	return func(r healthapi.Request) ([]byte, error) {
		if r.Op == healthapi.OpReport && r.HostOnly {
			return json.Marshal(healthapi.Node{ID: b.cfg.Settings.NodeID, Host: b.host()})
		}
		if r.Op == healthapi.OpReport && !r.UsageOnly {
			b.tier.Recheck()
		}
		return b.cfg.Diagnose(r)
	}
}
