package demo

import (
	"context"
	"crypto/rand"
	"net/http"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// object is the body of a request.
type object = map[string]any

// createUsers creates example users with ACLs and a quota. It uses the console's API, which records the
// changes on the Activity page. The node has no SASL listener, so the passwords are never used.
func (s *shop) createUsers(ctx context.Context) error {
	console := jsonapi.Endpoint{Name: "the console", URL: s.at.Console + "/api/clusters/-", HTTP: s.http}
	for _, change := range []struct {
		path string
		body object
	}{
		{"/users", object{"name": "checkout", "password": rand.Text()}},
		{"/access/preset", object{"principal": "checkout", "produce": []string{ordersTopic}}},
		{"/users", object{"name": "packer", "password": rand.Text()}},
		{"/access/preset", object{"principal": "packer", "consume": []string{shipmentsTopic}, "groups": []string{packersGroup}}},
		{"/quotas", object{"user": "checkout", "values": object{"producer_byte_rate": 5_000_000}}},
	} {
		if err := console.Call(ctx, http.MethodPost, change.path, change.body, nil); err != nil {
			return err
		}
	}
	return nil
}

// createTenant creates the tenant that owns the mirrored topic.
func (s *shop) createTenant(ctx context.Context) error {
	return admin.NewClient(s.producer, requestTimeout).AlterTenant(ctx, "warehouse", []kadm.AlterConfig{
		{Name: tenant.Prefix, Value: new(warehousePrefix)}, {Name: tenant.Members, Value: new("User:stock-keeper")},
		{Name: tenant.MaxPartitions, Value: new("10")}, {Name: tenant.MaxBytes, Value: new("100000000")}, {Name: tenant.ProduceRate, Value: new("1000000")},
	}, false)
}
