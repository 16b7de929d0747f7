package controller

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// switchedFixture returns a controller that has just replaced Kafka's.
func switchedFixture(t *testing.T) *fixture {
	return newFixture(t, metaimage.New("").SwitchRecord(metaimage.Switch{Stage: metaimage.Switched}))
}

func (f *fixture) finalizeNewest() {
	update := kmsg.UpdateFeaturesRequestFeatureUpdate{
		Feature: metaimage.FeatureLevels, MaxVersionLevel: int16(metaimage.LevelNewest), UpgradeType: upgradeOnly,
	}
	req := &kmsg.UpdateFeaturesRequest{Version: 2, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{update}}
	f.Handle(f.now, req)
}

func TestFinalizationChangesInheritedDurability(t *testing.T) {
	f := switchedFixture(t)
	f.create(kafka.ErrNone, requestedTopic("inherits", 1, 1))
	f.create(kafka.ErrNone, requestedTopic("chooses", 1, 1, "moldau.durability=os"))
	expect := func(topic, want string) {
		t.Helper()
		got, _ := f.Image().Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic}, configDurability)
		if got.Value != want {
			t.Errorf("topic %s has durability %q, want %s", topic, got.Value, want)
		}
	}
	expect("inherits", "os")
	f.finalizeNewest()
	f.create(kafka.ErrNone, requestedTopic("later", 1, 1))
	expect("inherits", "sync")
	expect("chooses", "os")
	expect("later", "sync")
}

func TestKafkaSessionTimeoutLastsUntilFinalization(t *testing.T) {
	for _, finalized := range []bool{false, true} {
		f := switchedFixture(t)
		if finalized {
			f.finalizeNewest()
		}
		for !f.Image().Broker(1).Fenced {
			_, next := f.Tick(f.now)
			f.now.Mono = f.now.Mono.Add(next)
		}
		waited := time.Duration(f.now.Mono)
		if (waited >= kafkaSessionTimeout) == finalized {
			t.Errorf("finalized: %t, a silent broker is fenced after %s", finalized, waited)
		}
	}
}

func TestKafkaBrokerCannotRegisterAfterSwitch(t *testing.T) {
	f := switchedFixture(t)
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.BrokerID = 9
	req.Listeners = make([]kmsg.BrokerRegistrationRequestListener, 1)
	for _, r := range RegisteredFeatures() { // the level comes last
		code := f.checkRegistration(req, nil)
		if code != kafka.ErrUnsupportedVersion {
			t.Fatalf("with the features %v: %v", req.Features, code)
		}
		req.Features = append(req.Features,
			kmsg.BrokerRegistrationRequestFeature{Name: r.Name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max})
	}
	code := f.checkRegistration(req, nil)
	if code != kafka.ErrNone {
		t.Errorf("a Moldau broker: %v", code)
	}
}
