package controller

import (
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
)

// TestLevelRises starts with node 1, which is upgraded, and the registrations of node 2.
func TestLevelRises(t *testing.T) {
	const levels, oldest = metaimage.FeatureLevels, int16(metaimage.LevelOldest)
	type nodes = []metarecord.Record
	type ids = []int32
	oldVoter := controllerWith(2, levels, oldest-1)
	for _, c := range []struct {
		name           string
		others         nodes
		voters, absent ids
		rises          bool
	}{
		{name: "one node", voters: ids{1}, rises: true},
		{name: "version 0.5.0", others: nodes{brokerAt(2, oldest, false), controllerWith(2, levels, oldest)},
			voters: ids{1, 2}, rises: true},
		{name: "old broker", others: nodes{brokerAt(2, oldest-1, false)}},
		{name: "stopped old broker", others: nodes{brokerAt(2, oldest-1, true)}},
		{name: "broker without levels", others: nodes{brokerRecord(2, true)}},
		{name: "absent broker", others: nodes{brokerAt(2, oldest-1, true)}, absent: ids{2}, rises: true},
		{name: "another node is absent", others: nodes{brokerAt(2, oldest-1, true)}, absent: ids{3}},
		{name: "absent broker that runs", others: nodes{brokerAt(2, oldest-1, false)}, absent: ids{2}},
		{name: "old voter", others: nodes{oldVoter}, voters: ids{1, 2}},
		{name: "voter that never registered", voters: ids{1, 2}},
		{name: "absent voter", others: nodes{oldVoter}, voters: ids{1, 2}, absent: ids{2}, rises: true},
		{name: "old controller without a vote", others: nodes{oldVoter}, voters: ids{1}, rises: true},
	} {
		for from := range metaimage.LevelOldest {
			newest := int16(metaimage.LevelNewest)
			log := nodes{atLevel(from, 0), brokerAt(1, newest, true), controllerWith(1, levels, newest)}
			cfg := testConfig()
			cfg.AbsentNodes = c.absent
			m := activeWith(t, cfg, append(log, c.others...)...)
			m.RaiseLevel(c.voters)
			img, want := m.Image(), from
			if c.rises {
				want = metaimage.LevelOldest
			}
			if img.Level() != want || img.MetadataVersion() != want.MetadataVersion() {
				t.Errorf("%s: level %d became %d, metadata.version %d",
					c.name, from, img.Level(), img.MetadataVersion())
			}
			// From level 2 on, the operator may have lowered the protocol features.
			finalizes := c.rises && from < metaimage.LevelEntries
			for _, f := range protocolFeatures() {
				if got := img.Feature(f.Name); (got == f.Level) != finalizes {
					t.Errorf("%s: from level %d, %s is %d", c.name, from, f.Name, got)
				}
			}
			if m.RaiseLevel(c.voters) != nil {
				t.Errorf("%s: from level %d, the level rises again", c.name, from)
			}
		}
	}
}

// TestFirstReleaseStopsAtLevel checks that version 0.1.0, which reads only frame version 1,
// recognizes the record that raises the level as written by a newer version.
func TestFirstReleaseStopsAtLevel(t *testing.T) {
	frame := func(level metaimage.Level) byte {
		bytes, err := metarecord.EncodeBatch(metarecord.Batch{Records: []metarecord.Record{atLevel(level, 30)}}, 30)
		if err != nil {
			t.Fatal(err)
		}
		h, whole, _, err := batch.Next(bytes)
		if err != nil {
			t.Fatal(err)
		}
		body, err := metarecord.NewCodecs().Body(h, whole)
		if err != nil {
			t.Fatal(err)
		}
		r, _, err := func() (batch.Record, bool, error) { it := batch.Records(h, body); return it.Next() }()
		if err != nil {
			t.Fatal(err)
		}
		if b, _, err := metarecord.DecodeBatch(bytes, metarecord.NewCodecs()); err != nil || b.Records[0].(*metarecord.FeatureLevel).Level != int16(level) {
			t.Fatalf("level %d does not come back: %v", level, err)
		}
		return r.Value[0]
	}
	if with, without := frame(metaimage.LevelNewest), frame(metaimage.LevelNone); with == 1 || without != 1 {
		t.Errorf("frame version %d with a level, %d without", with, without)
	}
}

// An outdated cluster accepts only the requests that keep its nodes running.
func TestOutdatedClusterRejectsAdministration(t *testing.T) {
	accepted := []kmsg.Key{
		kmsg.BrokerHeartbeat, kmsg.AlterPartition, kmsg.BrokerRegistration, kmsg.UnregisterBroker,
		kmsg.ControllerRegistration, kmsg.UnregisterController, kmsg.AllocateProducerIDs, kmsg.AssignReplicasToDirs,
		kmsg.ListPartitionReassignments,
	}
	f := newFixtureAt(t, metaimage.LevelOldest-1)
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		if !Handles(int16(key)) {
			continue
		}
		req := key.Request()
		d := f.Handle(Times{}, req)
		rejected := len(d.Records) == 0 && reflect.DeepEqual(d.Reply, f.rejectOutdated(req))
		if rejected == slices.Contains(accepted, key) {
			t.Errorf("%s: got %+v", key.Name(), d.Reply)
		}
	}
	f.create(kafka.ErrUnsupportedVersion, requestedTopic("new", 1, 1))
	newFixtureAt(t, metaimage.LevelOldest).create(kafka.ErrNone, requestedTopic("new", 1, 1))
}

// The protocol features can be lowered and raised.
func TestUpdateProtocolFeatures(t *testing.T) {
	update := func(m *Machine, level int16, upgradeType int8) kafka.ErrorCode {
		d := m.Handle(Times{}, &kmsg.UpdateFeaturesRequest{Version: 2, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
			{Feature: metaimage.FeatureShareVersion, MaxVersionLevel: level, UpgradeType: upgradeType},
		}})
		return kafka.ErrorCode(d.Reply.(*kmsg.UpdateFeaturesResponse).ErrorCode)
	}
	cfg := testConfig()
	cfg.Bootstrap = BootstrapFeatures()
	m := New(cfg)
	img := metaimage.New("c")
	m.Activate(img, img.Offset()+1, 1, Times{})
	for _, step := range []struct {
		level       int16
		upgradeType int8
		want        int16
	}{{3, upgradeOnly, 2}, {1, upgradeOnly, 2}, {1, downgradeSafe, 1}, {0, downgradeSafe, 0}, {2, upgradeOnly, 2}} {
		code := update(m, step.level, step.upgradeType)
		if got := m.Image().Feature(metaimage.FeatureShareVersion); got != step.want || (code == kafka.ErrNone) != (got == step.level) {
			t.Errorf("%+v: share.version is %d: %v", step, got, code)
		}
	}
}
