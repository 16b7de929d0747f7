package api

import (
	"errors"

	"github.com/moldau/moldau/internal/client/admin"
)

// tenants returns the tenants with their limits and usage.
func tenants(r *request) (any, error) {
	list, err := r.admin().ListTenants(r.Context())
	if err != nil && !errors.Is(err, admin.ErrTenantsUnsupported) {
		return nil, err
	}
	summaries := []admin.TenantSummary{}
	for _, t := range list {
		summaries = append(summaries, t.Summary())
	}
	return map[string]any{"supported": err == nil, "tenants": summaries}, nil
}
