package tenancy

import (
	"testing"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

func TestChangeParsesOnlyItsTenants(t *testing.T) {
	before := setOf(t, "kept", "prefix", "a.", "moved", "prefix", "b.", "gone", "prefix", "c.")
	img, _, err := before.img.Apply([]metarecord.Record{
		&metarecord.Config{ResourceType: tenant.ResourceType, ResourceName: "moved", Name: "prefix", Value: new("d.")},
		&metarecord.Config{ResourceType: tenant.ResourceType, ResourceName: "gone", Name: "prefix"},
	}, 3, 1)
	if err != nil {
		t.Fatal(err)
	}
	after := before.At(img)
	if after.Owner("a.1") != before.Named("kept") {
		t.Error("an unchanged tenant was parsed again")
	}
	if after.Owner("b.1") != nil || after.Owner("c.1") != nil || after.Owner("d.1") == nil || len(after.All()) != 2 {
		t.Errorf("the tenants are %v", after.All())
	}
	if before.Owner("c.1") == nil || before.Properties("moved")["prefix"] != "b." {
		t.Error("the change has altered the earlier set")
	}
}
