package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

func brokerAt(id int32, level int16, fenced bool) metarecord.Record {
	r := brokerRecord(id, fenced)
	r.Features = []metarecord.BrokerFeature{{Name: metaimage.FeatureLevels, MaxSupportedVersion: level}}
	return r
}

func controllerWith(id int32, feature string, level int16) metarecord.Record {
	return &metarecord.RegisterController{
		ControllerID: id, Features: []metarecord.ControllerFeature{{Name: feature, MaxSupportedVersion: level}},
	}
}

// updateFeature returns the number of records and the error message of one update.
func updateFeature(m *Machine, name string, level int16, upgradeType int8, dryRun bool) (records int, message string) {
	d := m.Handle(Times{}, &kmsg.UpdateFeaturesRequest{
		Version: 2, ValidateOnly: dryRun,
		FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: name, MaxVersionLevel: level, UpgradeType: upgradeType}},
	})
	if reply := d.Reply.(*kmsg.UpdateFeaturesResponse); reply.ErrorCode != 0 {
		message = *reply.ErrorMessage
	}
	return len(d.Records), message
}

// TestFinalize starts with node 1, which supports level 5, and at most one other registration.
func TestFinalize(t *testing.T) {
	const levels = metaimage.FeatureLevels
	for _, c := range []struct {
		name              string
		from, to          metaimage.Level
		other             metarecord.Record
		voters            []int32
		dryRun, downgrade bool
		rejection         string
	}{
		{name: "all nodes upgraded", from: 4, to: 5, voters: []int32{1}},
		{name: "stopped after its upgrade", from: 4, to: 5, other: brokerAt(2, 5, true)},
		{name: "dry run", from: 4, to: 5, dryRun: true},
		{name: "repeated", from: 5, to: 5, voters: []int32{1, 2}},
		{name: "old broker", from: 4, to: 5, other: brokerAt(2, 4, false), rejection: ": broker 2"},
		{name: "stopped old broker", from: 4, to: 5, other: brokerAt(2, 4, true), dryRun: true,
			rejection: ": broker 2"},
		{name: "broker without levels", from: 4, to: 5, other: brokerRecord(2, true), rejection: ": broker 2"},
		{name: "old controller", from: 4, to: 5, other: controllerWith(2, levels, 4), rejection: ": controller 2"},
		{name: "unknown voter", from: 4, to: 5, voters: []int32{1, 2}, rejection: ": controller 2 (never registered)"},
		{name: "unknown level", from: 4, to: metaimage.LevelNewest + 1, rejection: "Local controller 1 only supports"},
		{name: "outdated", from: 3, to: 5, rejection: "requires cluster level 4"},
		{name: "lower level", from: 5, to: 4, rejection: "cannot be downgraded"},
		{name: "downgrade", from: 5, to: 0, downgrade: true, rejection: "cannot be downgraded"},
		{name: "downgrade to a higher level", from: 4, to: 5, downgrade: true, rejection: "cannot be downgraded"},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := []metarecord.Record{atLevel(c.from, 0), brokerAt(1, 5, false), controllerWith(1, levels, 5)}
			if c.other != nil {
				log = append(log, c.other)
			}
			m := activeWith(t, testConfig(), log...)
			m.SetVoters(c.voters)
			upgradeType, want := int8(upgradeOnly), c.to
			if c.downgrade {
				upgradeType = downgradeUnsafe
			}
			if c.dryRun || c.rejection != "" {
				want = c.from
			}
			records, message := updateFeature(m, levels, int16(c.to), upgradeType, c.dryRun)
			if !strings.Contains(message, c.rejection) || (message == "") != (c.rejection == "") {
				t.Errorf("got the error %q, want %q", message, c.rejection)
			}
			if got := m.Image().Level(); got != want || (records > 0) != (want > c.from) || m.Image().Feature(levels) != 0 {
				t.Errorf("the level is %d after %d records, want %d", got, records, want)
			}
		})
	}
}

// Every node must support a new level of a feature. The active controller is node 1.
func TestUpdateFeaturesChecksAllNodes(t *testing.T) {
	const name = metaimage.FeatureShareVersion
	stoppedBroker := func(feature string, level int16) metarecord.Record {
		r := brokerRecord(2, true)
		r.Features = []metarecord.BrokerFeature{{Name: feature, MaxSupportedVersion: level}}
		return r
	}
	for _, c := range []struct {
		name      string
		other     metarecord.Record
		voters    []int32
		rejection string
	}{
		{name: "upgraded broker", other: stoppedBroker(name, 2), voters: []int32{1}},
		{name: "upgraded controller", other: controllerWith(2, name, 2), voters: []int32{1, 2}},
		{name: "outdated registration of the active controller", other: controllerWith(1, name, 1)},
		{name: "old broker", other: stoppedBroker(name, 1), rejection: "Broker 2 only supports versions 0-1"},
		{name: "broker without the feature", other: stoppedBroker("other", 2), rejection: "Broker 2 only supports versions 0-0"},
		{name: "old controller", other: controllerWith(2, name, 1), rejection: "Controller 2 only supports versions 0-1"},
		{name: "controller without the feature", other: controllerWith(2, "other", 2), rejection: "Controller 2 only supports versions 0-0"},
		{name: "unknown voter", other: controllerWith(2, name, 2), voters: []int32{1, 2, 3}, rejection: "controller 3 has not registered"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := activeWith(t, testConfig(), atLevel(metaimage.LevelNewest, 0), &metarecord.FeatureLevel{Name: name, FeatureLevel: 1}, c.other)
			m.SetVoters(c.voters)
			if _, message := updateFeature(m, name, 1, upgradeOnly, false); message != "" {
				t.Errorf("the current level is rejected: %s", message)
			}
			records, message := updateFeature(m, name, 2, upgradeOnly, false)
			if !strings.Contains(message, c.rejection) || (records == 0) != (c.rejection != "") {
				t.Errorf("got %d records and the error %q, want the error %q", records, message, c.rejection)
			}
		})
	}
}
