package backup

import (
	"bytes"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
)

// rules holds what an image prescribes for backups.
type rules struct {
	img    *metaimage.Image
	policy catalog.Policy
	// protected reports that restore points exist or may soon exist, and can name tiered objects.
	protected bool
}

// declared returns the policy in this broker's properties.
func (s *Service) declared() catalog.Policy {
	set := &s.cfg.Settings
	if !set.Enabled {
		return catalog.Policy{}
	}
	return catalog.Policy{Enabled: true, IntervalMs: set.Interval.Milliseconds(), RetentionMs: set.RetentionMs}
}

// rules evaluates the newest image. It includes this broker's own policy, which may not be committed
// yet. While backups are disabled, the durations are those of this broker's properties.
func (s *Service) rules() *rules {
	img := s.cfg.Metadata.Load()
	r := s.cachedRules.Load()
	if r != nil && r.img == img {
		return r
	}
	policy, _ := catalog.PolicyOf(img)
	policy = policy.With(s.declared())
	if !policy.Enabled {
		policy.IntervalMs, policy.RetentionMs = s.cfg.Settings.Interval.Milliseconds(), s.cfg.Settings.RetentionMs
	}
	// A coordinator of version 0.3.0 declares no policy, but each of its cuts begins with a hold.
	state, _ := catalog.StateOf(img) // an unreadable state is not released
	r = &rules{img: img, policy: policy, protected: policy.Enabled || img.Entry(catalog.EntryHold) != nil && !state.Released}
	s.cachedRules.Store(r)
	return r
}

// Enabled reports whether the cluster takes backups.
func (s *Service) Enabled() bool { return s.rules().policy.Enabled }

func (s *Service) interval() time.Duration {
	return time.Duration(s.rules().policy.IntervalMs) * time.Millisecond
}

// DeletionImage returns the image from which tiered storage decides what it may delete, or nil if
// it may delete nothing. While restore points are protected, that is the metadata of the oldest
// kept cut or of an older cut.
func (s *Service) DeletionImage() *metaimage.Image {
	r := s.rules()
	if r.protected {
		return s.oldestImage.Load()
	}
	return r.img
}

// followPolicy declares this broker's policy, and then wakes the coordinator whenever the cluster's
// policy changes.
func (s *Service) followPolicy() {
	for s.declare() != nil { // the uplink reports problems with the controller
		if !s.cfg.Clock.Sleep(retryPauseMax, s.ctx.Done()) {
			return
		}
	}
	sub := s.cfg.Metadata.Subscribe()
	defer sub.Close()
	var last catalog.Policy
	var ignoring []int32
	for {
		r := s.rules()
		policy := r.policy
		ignoring = s.reportIgnoring(r, ignoring)
		if policy != last && policy.Enabled && policy != s.declared() {
			s.cfg.Events.Emit(PolicyDiffers{Cluster: policy})
		}
		if policy != last && last.Enabled {
			s.wakeCoordinator()
		}
		last = policy
		select {
		case <-sub.Wake():
		case <-s.ctx.Done():
			return
		}
	}
}

// reportIgnoring returns the brokers that do not follow an enabled policy, and reports them unless they
// are the ones that it has reported last. Their own properties can make them delete objects that
// restore points need.
func (s *Service) reportIgnoring(r *rules, reported []int32) []int32 {
	if !r.policy.Enabled {
		return nil
	}
	ignoring := brokersWithoutPolicy(r.img)
	if len(ignoring) > 0 && !slices.Equal(ignoring, reported) {
		s.cfg.Events.Emit(PolicyIgnored{Brokers: ignoring})
	}
	return ignoring
}

// brokersWithoutPolicy returns the brokers that neither declare a policy nor follow the cluster's.
func brokersWithoutPolicy(img *metaimage.Image) (ids []int32) {
	for _, b := range img.Brokers() {
		if b.Level() < metaimage.LevelBackupPolicy {
			ids = append(ids, b.BrokerID)
		}
	}
	return ids
}

// declare commits this broker's policy. A broker without moldau.backup.enable keeps its earlier
// declaration, so a forgotten property does not end the backups.
func (s *Service) declare() error {
	img := s.cfg.Metadata.Load()
	next := img.NextEntry(catalog.PolicyKey(s.cfg.NodeID), catalog.Encode(s.declared()))
	current := img.Entry(next.Key)
	switch {
	case !s.cfg.Settings.Declared || current != nil && bytes.Equal(current.Value, next.Value):
		return nil
	case img.Level() < metaimage.LevelStore:
		return errOldNodes
	}
	_, err := s.commit(next, requestTimeout)
	return err
}
