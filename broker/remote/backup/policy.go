package backup

import (
	"bytes"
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
	// Version 0.3.0 stored no policy, but each of its cuts began with a hold.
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
	for {
		policy := s.rules().policy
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

// declare commits this broker's policy. A broker without moldau.backup.enable keeps its earlier
// declaration, so a forgotten property does not end the backups.
func (s *Service) declare() error {
	img := s.cfg.Metadata.Load()
	next := img.NextEntry(catalog.PolicyKey(s.cfg.NodeID), catalog.Encode(s.declared()))
	current := img.Entry(next.Key)
	if !s.cfg.Settings.Declared || (current != nil && bytes.Equal(current.Value, next.Value)) {
		return nil
	}
	_, err := s.commit(next, requestTimeout)
	return err
}
