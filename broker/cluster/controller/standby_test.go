package controller

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
)

// at returns d as a time on both clocks.
func at(d time.Duration) Times { return Times{Mono: clock.Mono(0).Add(d), Wall: d.Milliseconds()} }

// twoBrokers returns an image in which brokers 2 and 3 are unfenced.
func twoBrokers(t *testing.T) *metaimage.Image {
	t.Helper()
	img := metaimage.New("c")
	for id := int32(2); id <= 3; id++ {
		r := metarecord.NewRegisterBroker()
		r.BrokerID, r.BrokerEpoch, r.Fenced = id, int64(id), false
		r.IncarnationID[0] = byte(id)
		next, _, err := img.Apply([]metarecord.Record{&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: 30}, r}, img.Offset()+1, 1)
		if err != nil {
			t.Fatal(err)
		}
		img = next
	}
	return img
}

// fenced returns the brokers that a tick's decisions fence.
func fenced(decisions [][]metarecord.Record) (ids []int32) {
	for _, records := range decisions {
		for _, r := range records {
			if change, ok := r.(*metarecord.BrokerRegistrationChange); ok && change.Fenced == 1 {
				ids = append(ids, change.BrokerID)
			}
		}
	}
	return ids
}

// TestStandBy checks that a newly active controller immediately fences a broker that failed
// together with the previous controller. It does not if it received no heartbeats as a standby, or
// if it was paused.
func TestStandBy(t *testing.T) {
	img := twoBrokers(t)
	beat := func(m *Machine, d time.Duration, id int32) {
		req := kmsg.NewPtrBrokerHeartbeatRequest()
		req.BrokerID, req.BrokerEpoch, req.CurrentMetadataOffset = id, int64(id), img.Offset()
		m.Heard(at(d), img, req)
	}
	for _, c := range []struct {
		what string
		run  func(m *Machine) // runs until the activation at 1 s
		want []int32          // fenced at the first tick
	}{
		{"both send heartbeats", func(m *Machine) {
			for d := time.Duration(0); d <= time.Second; d += 50 * time.Millisecond {
				beat(m, d, 2)
				beat(m, d, 3)
				m.StandBy(at(d))
			}
		}, nil},
		{"one falls silent", func(m *Machine) {
			for d := time.Duration(0); d <= time.Second; d += 50 * time.Millisecond {
				if d <= 600*time.Millisecond {
					beat(m, d, 2)
				}
				beat(m, d, 3)
				m.StandBy(at(d))
			}
		}, []int32{2}},
		{"the connection of one breaks", func(m *Machine) {
			for d := time.Duration(0); d <= time.Second; d += 50 * time.Millisecond {
				if d <= 850*time.Millisecond {
					beat(m, d, 2)
				}
				beat(m, d, 3)
				m.StandBy(at(d))
			}
			m.Disconnected(at(890*time.Millisecond), 2, 2)
		}, []int32{2}},
		{"an older incarnation sent heartbeats", func(m *Machine) {
			for d := time.Duration(0); d <= time.Second; d += 50 * time.Millisecond {
				req := kmsg.NewPtrBrokerHeartbeatRequest()
				req.BrokerID, req.BrokerEpoch = 2, 1
				m.Heard(at(0), img, req)
				beat(m, d, 3)
				m.StandBy(at(d))
			}
		}, nil},
		{"no heartbeats at all", func(m *Machine) {
			for d := time.Duration(0); d <= time.Second; d += 50 * time.Millisecond {
				m.StandBy(at(d))
			}
		}, nil},
		{"it paused itself", func(m *Machine) {
			beat(m, 0, 2)
			beat(m, 0, 3)
			m.StandBy(at(0))
		}, nil},
		{"the standby was paused and then ticked", func(m *Machine) {
			beat(m, 0, 2)
			beat(m, 0, 3)
			m.StandBy(at(0))
			m.StandBy(at(990 * time.Millisecond))
		}, nil},
	} {
		m := New(testConfig())
		c.run(m)
		m.Activate(img, img.Offset()+1, 2, at(time.Second))
		decisions, _ := m.Tick(at(time.Second + time.Millisecond))
		if got := fenced(decisions); len(got) != len(c.want) || len(got) == 1 && got[0] != c.want[0] {
			t.Errorf("%s: fenced %v, want %v", c.what, got, c.want)
		}
	}
}

// TestKilledBrokerRegistersAfterControllerPause checks that a killed broker can register again immediately, even if the
// active controller has paused and restarted all sessions.
func TestKilledBrokerRegistersAfterControllerPause(t *testing.T) {
	dir := kafka.UUID{9}
	old := metarecord.NewRegisterBroker()
	old.BrokerID, old.BrokerEpoch, old.IncarnationID, old.LogDirs = 2, 2, kafka.UUID{15: 1}, []kafka.UUID{dir}
	img, _, err := metaimage.New("c").Apply([]metarecord.Record{&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: 30}, old}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	m := New(testConfig())
	m.Activate(img, img.Offset()+1, 2, at(0))
	beat := kmsg.NewPtrBrokerHeartbeatRequest()
	beat.BrokerID, beat.BrokerEpoch, beat.WantFence = 2, 2, true
	m.Handle(at(time.Second), beat)
	m.Disconnected(at(time.Second), 2, 2)
	m.Tick(at(time.Minute))
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.BrokerID, req.ClusterID, req.IncarnationID, req.LogDirs = 2, "c", kafka.UUID{15: 2}, [][16]byte{dir}
	req.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: "PLAINTEXT", Host: "h", Port: 1}}
	req.Features = []kmsg.BrokerRegistrationRequestFeature{{Name: metaimage.FeatureMetadataVersion, MinSupportedVersion: 1, MaxSupportedVersion: 99}}
	resp := m.Handle(at(time.Minute), req).Reply.(*kmsg.BrokerRegistrationResponse)
	if resp.ErrorCode != 0 {
		t.Errorf("rejected: %s", kafka.ErrorCode(resp.ErrorCode))
	}
}
