package api

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin"
)

// setQuota sets the quotas of a user, a client ID or a combination of the two. A null value removes
// a quota.
func setQuota(r *request) (any, error) {
	var params struct {
		User   *string             `json:"user"`   // empty means the default user
		Client *string             `json:"client"` // empty means the default client ID
		Values map[string]*float64 `json:"values"`
	}
	if err := body(r, &params); err != nil {
		return nil, err
	}
	var entry kadm.AlterClientQuotaEntry
	for _, part := range []kadm.ClientQuotaEntityComponent{{Type: "user", Name: params.User}, {Type: "client-id", Name: params.Client}} {
		if part.Name == nil {
			continue
		}
		if *part.Name == "" {
			part.Name = nil
		}
		entry.Entity = append(entry.Entity, part)
	}
	if len(entry.Entity) == 0 || len(params.Values) == 0 {
		return nil, badRequest("a user or a client ID, and at least one quota, are required")
	}
	r.about = entry.Entity.String()
	for _, key := range slices.Sorted(maps.Keys(params.Values)) {
		op := kadm.AlterClientQuotaOp{Key: key, Remove: params.Values[key] == nil}
		if !op.Remove {
			op.Value = *params.Values[key]
		}
		entry.Ops = append(entry.Ops, op)
	}
	if err := admin.CheckQuotaNames(entry); err != nil {
		return nil, badRequest(err.Error())
	}
	return nil, r.admin().AlterQuota(r.Context(), entry, false)
}
