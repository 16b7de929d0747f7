package api

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/client/admin"
)

// setQuota sets the quotas of a user, a client ID, a combination of the two, or an address. A null value
// removes a quota.
func setQuota(r *request) (any, error) {
	var params struct {
		User   *string        `json:"user"`   // empty means the default user
		Client *string        `json:"client"` // empty means the default client ID
		IP     *string        `json:"ip"`     // empty means the default address
		Values map[string]any `json:"values"` // numbers, or texts that can have a unit
		Seen   state          `json:"seen"`
	}
	if err := body(r, &params); err != nil {
		return nil, err
	}
	var entry kadm.AlterClientQuotaEntry
	for _, part := range []kadm.ClientQuotaEntityComponent{
		{Type: "user", Name: params.User}, {Type: "client-id", Name: params.Client}, {Type: "ip", Name: params.IP},
	} {
		if part.Name == nil {
			continue
		}
		if *part.Name == "" {
			part.Name = nil
		}
		entry.Entity = append(entry.Entity, part)
	}
	if len(entry.Entity) == 0 || len(params.Values) == 0 {
		return nil, badRequest("a user, a client ID or an address, and at least one quota, are required")
	}
	r.about = entry.Entity.String()
	for _, key := range slices.Sorted(maps.Keys(params.Values)) {
		op := kadm.AlterClientQuotaOp{Key: key, Remove: params.Values[key] == nil}
		if !op.Remove {
			value, err := quotaValue(key, params.Values[key])
			if err != nil {
				return nil, err
			}
			op.Value = value
		}
		entry.Ops = append(entry.Ops, op)
	}
	if err := admin.CheckQuotaNames(entry); err != nil {
		return nil, badRequest(err.Error())
	}
	err := params.Seen.checkWith(r, "the quota", func(r *request) (state, error) {
		values, err := r.admin().DescribeQuota(r.Context(), entry.Entity)
		return quotaState(values), err
	})
	if err != nil {
		return nil, err
	}
	return nil, r.admin().AlterQuota(r.Context(), entry, false)
}

func quotaState(values map[string]float64) state {
	current := state{}
	for key, value := range values {
		current[key] = strconv.FormatFloat(value, 'f', -1, 64)
	}
	return current
}

// quotaValue parses a limit. A byte rate can have a unit, as in 10 MB/s.
func quotaValue(key string, given any) (float64, error) {
	text := strings.TrimSpace(fmt.Sprint(given))
	value, err := units.ParseQuota(key, text)
	if err != nil {
		return 0, badRequest(fmt.Sprintf("invalid value %q for %s: %v", text, key, err))
	}
	return value, nil
}
