package controller

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
)

// TestLevelRises checks that the cluster level rises only when every registered broker and every
// voter supports it. Nodes of version 0.1.0 register metadata.version 30 and no level.
func TestLevelRises(t *testing.T) {
	first := []metarecord.BrokerFeature{{Name: metaimage.FeatureMetadataVersion, MinSupportedVersion: 30, MaxSupportedVersion: 30}}
	var now []metarecord.BrokerFeature
	for _, f := range RegisteredFeatures() {
		now = append(now, metarecord.BrokerFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	for _, c := range []struct {
		what                string
		brokers, registered [][]metarecord.BrokerFeature // registered is for the controllers
		voters              []int32
		rises               bool
	}{
		{"one node after its upgrade", [][]metarecord.BrokerFeature{now}, [][]metarecord.BrokerFeature{now}, []int32{0}, true},
		{"one node whose broker has not registered again", [][]metarecord.BrokerFeature{first}, [][]metarecord.BrokerFeature{now}, []int32{0}, false},
		{"a broker of version 0.1.0", [][]metarecord.BrokerFeature{now, now, first}, [][]metarecord.BrokerFeature{now, now}, []int32{0, 1}, false},
		{"a voter of version 0.1.0", [][]metarecord.BrokerFeature{now, now}, [][]metarecord.BrokerFeature{now, first}, []int32{0, 1}, false},
		{"a voter that never registered", [][]metarecord.BrokerFeature{now, now}, [][]metarecord.BrokerFeature{now}, []int32{0, 1}, false},
		{"a controller of version 0.1.0 without a vote", [][]metarecord.BrokerFeature{now, now}, [][]metarecord.BrokerFeature{now, first}, []int32{0}, true},
	} {
		records := []metarecord.Record{&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: 30}}
		for id, features := range c.brokers {
			r := metarecord.NewRegisterBroker()
			r.BrokerID, r.Features, r.IncarnationID, r.LogDirs = int32(id), features, kafka.UUID{byte(id), 1}, []kafka.UUID{{byte(id), 2}}
			records = append(records, r)
		}
		for id, features := range c.registered {
			r := &metarecord.RegisterController{ControllerID: int32(id)}
			for _, f := range features {
				r.Features = append(r.Features, metarecord.ControllerFeature(f))
			}
			records = append(records, r)
		}
		img, _, err := metaimage.New("c").Apply(records, 0, 1)
		if err != nil {
			t.Fatal(err)
		}
		m := New(testConfig())
		m.Activate(img, img.Offset()+1, 2, Times{})
		raised := m.RaiseLevel(c.voters)
		if rises := m.Image().Level() == metaimage.LevelGroupProtocols; rises != c.rises || rises != (len(raised) > 0) {
			t.Errorf("%s: level %d, by %d records", c.what, m.Image().Level(), len(raised))
		}
		for _, f := range protocolFeatures() {
			if got := m.Image().Feature(f.Name); c.rises && got != f.Level || !c.rises && got != 0 {
				t.Errorf("%s: %s is %d", c.what, f.Name, got)
			}
		}
		if c.rises && (m.Image().MetadataVersion() != metaimage.LevelNewest.MetadataVersion() || m.RaiseLevel(c.voters) != nil) {
			t.Errorf("%s: metadata.version %d, or the level rises again", c.what, m.Image().MetadataVersion())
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

// ACLs, SCRAM credentials and quotas are accepted only when every node enforces them.
func TestProtectionWaitsForAllNodes(t *testing.T) {
	name := "alice"
	requests := []kmsg.Request{
		&kmsg.CreateACLsRequest{Creations: make([]kmsg.CreateACLsRequestCreation, 1)}, &kmsg.DeleteACLsRequest{Filters: make([]kmsg.DeleteACLsRequestFilter, 1)},
		&kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: name, Mechanism: 1}}},
		&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &name}}, Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1}},
		}}},
	}
	for level := metaimage.LevelNone; level <= metaimage.LevelSecurity; level++ {
		img, _, err := metaimage.New("c").Apply([]metarecord.Record{
			&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: level.MetadataVersion()}, atLevel(level, level.MetadataVersion()),
		}, 0, 1)
		if err != nil {
			t.Fatal(err)
		}
		m := New(testConfig())
		m.Activate(img, img.Offset()+1, 2, Times{})
		for _, req := range requests {
			records, resp := m.dispatchSecurity(req)
			apiError := ErrorReply(req, kafka.ErrUnsupportedVersion, "Not all nodes of the cluster enforce this yet. Upgrade the nodes that run an older version.")
			rejected := bytes.Equal(resp.AppendTo(nil), apiError.AppendTo(nil))
			if rejected != (level < metaimage.LevelSecurity) || rejected && records != nil {
				t.Errorf("level %d, %T: %v, %v", level, req, records, resp)
			}
		}
	}
}

// The protocol features can be lowered and raised, but only after all nodes support them.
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
	old, _, err := img.Apply([]metarecord.Record{atLevel(metaimage.LevelGroupProtocols-1, 33)}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	m = New(cfg)
	m.Activate(old, old.Offset()+1, 2, Times{})
	if code := update(m, 1, upgradeOnly); code != kafka.ErrInvalidUpdateVersion {
		t.Errorf("share.version can be raised at level %d: %v", old.Level(), code)
	}
}
