package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/internal/bootstrap"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
)

// Recovery configures RecoverQuorum.
type Recovery = bootstrap.Recovery

// RecoveryPlan is the result of RecoverQuorum.
type RecoveryPlan = bootstrap.RecoveryPlan

// RecoverQuorum makes a stopped voter the only voter, after the majority was permanently lost. It
// fails while another controller of the cluster responds. If it is interrupted, call it again.
func RecoverQuorum(ctx context.Context, cfg Config, r Recovery) (_ *RecoveryPlan, err error) {
	b, err := New(cfg)
	if err != nil {
		return nil, err
	}
	defer b.life.End()
	id, ok := identity.FormerController(b.identityConfig())
	if !ok || !cfg.Settings.IsController {
		return nil, errors.Join(fmt.Errorf("%s has no metadata log of controller %d: use the flags and the configuration with which the node is started",
			cfg.Settings.MetadataDir, cfg.Settings.NodeID), identity.Check(b.identityConfig()))
	}
	if err := b.prepareDirectories(); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.lock[0].Close()) }()
	if err := b.checkNotAbandoned(); err != nil {
		return nil, err
	}
	b.identity, b.holder, b.encryption.starting = id, published.New(metaimage.New(id.ClusterID)), ctx
	b.newKeeper()
	store, err := raftmeta.OpenStore(b.storeConfig())
	if err != nil {
		return nil, fmt.Errorf("metadata log: %w", err)
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if err := b.protectMetadata(store); err != nil {
		return nil, err
	}
	return b.finder().RecoverQuorum(ctx, id, store, cfg.Store, r, func() {
		if cfg.Notice != nil {
			cfg.Notice(audit.Entry{Principal: r.Operator, Host: "localhost", Request: "RecoverQuorum", Resource: acl.Cluster.String(), Name: acl.ClusterName, Allowed: true})
		}
	})
}

// auditRecovery records the first start after a recovery, whose term is then that of the last entry. The
// command's own entry is missing if the command was killed, or ran without the node's audit log.
func (b *Broker) auditRecovery(lastTerm uint64) {
	if term := b.holder.Load().Recovery().Term; term > 0 && uint64(term) == lastTerm && b.cfg.Notice != nil {
		b.cfg.Notice(audit.Entry{
			Principal: fmt.Sprint("Node:", b.cfg.Settings.NodeID), Host: "localhost", Request: "StartRecoveredQuorum", Resource: acl.Cluster.String(), Name: acl.ClusterName, Allowed: true,
		})
	}
}

// missedRecovery stops a node whose metadata dates from before the recovery of the quorum in a term.
// If it applied the recovered metadata, it would delete the topics whose creation was lost.
func (b *Broker) missedRecovery(term int32) {
	if b.quorum == nil || !b.quorum.Fence(uint64(term)) {
		b.fail(errors.New("the metadata quorum was recovered while this node was running, and may have lost changes that this node has applied: start the node again"))
	}
}
